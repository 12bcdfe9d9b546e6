package confirmation

import (
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// Queue holds a node's requests for a confirmation. It is safe for concurrent use.
type Queue struct {
	exec actor.Executor

	mu       sync.Mutex
	notify   func() // tells the heartbeat actor that a request is waiting
	hasPeers bool
	ended    bool
	waiting  []*request // requests for which no heartbeat has been sent yet
	asked    []*request // requests that the heartbeat in flight will confirm
}

type request struct{ done func(confirmed bool) }

// Of returns the [Queue] of sys, and creates it on first use.
func Of(sys *actor.System) *Queue {
	create := func(*actor.System) (*Queue, error) { return &Queue{exec: sys.Executor()}, nil }
	q, err := actor.Extension(sys, create)
	if err != nil { // timed out while another goroutine was creating the extension
		q, _ = create(sys)
	}
	return q
}

// IsNeeded reports whether the node has peers. Otherwise it is its own majority.
func (q *Queue) IsNeeded() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.hasPeers
}

// Request calls done on another goroutine once a majority has answered a heartbeat that was sent
// after this call. If the node's membership ends first, confirmed is false. cancel withdraws the
// request, but done may still be called if it is due already.
func (q *Queue) Request(done func(confirmed bool)) (cancel func()) {
	r := &request{done}
	q.mu.Lock()
	hasPeers, ended, notify := q.hasPeers, q.ended, q.notify
	if hasPeers && !ended {
		q.waiting = append(q.waiting, r)
	}
	isFirst := len(q.waiting) == 1
	q.mu.Unlock()
	switch {
	case !hasPeers || ended:
		q.complete([]*request{r}, !hasPeers)
	case isFirst:
		notify()
	}
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		isCancelled := func(other *request) bool { return other == r }
		q.waiting, q.asked = slices.DeleteFunc(q.waiting, isCancelled), slices.DeleteFunc(q.asked, isCancelled)
	}
}

// OnRequest sets the function that is called when a request arrives while no other is waiting. It
// must be called before [Queue.SetHasPeers].
func (q *Queue) OnRequest(notify func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.notify = notify
}

// SetHasPeers records whether the node has peers. If it has none, all requests are confirmed.
func (q *Queue) SetHasPeers(hasPeers bool) {
	var due []*request
	q.mu.Lock()
	q.hasPeers = hasPeers
	if !hasPeers {
		due = q.takeAll()
	}
	q.mu.Unlock()
	q.complete(due, true)
}

// IsWaiting reports whether a request needs a new heartbeat.
func (q *Queue) IsWaiting() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) > 0
}

// Ask must be called just before a heartbeat is sent for the waiting requests.
func (q *Queue) Ask() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.asked = q.takeAll()
}

// Confirm completes the requests that were waiting at the last call of [Queue.Ask].
func (q *Queue) Confirm() {
	q.mu.Lock()
	due := q.asked
	q.asked = nil
	q.mu.Unlock()
	q.complete(due, true)
}

// End fails all present and future requests, because the node's membership has ended.
func (q *Queue) End() {
	q.mu.Lock()
	q.ended = true
	due := q.takeAll()
	q.mu.Unlock()
	q.complete(due, false)
}

// takeAll removes and returns all requests, oldest first. The caller must hold q.mu.
func (q *Queue) takeAll() []*request {
	all := append(q.asked, q.waiting...)
	q.asked, q.waiting = nil, nil
	return all
}

// complete calls the callbacks on another goroutine, because they write to clients, which must not
// delay heartbeats.
func (q *Queue) complete(requests []*request, confirmed bool) {
	if len(requests) == 0 {
		return
	}
	q.exec.Go(func() {
		for _, r := range requests {
			r.done(confirmed)
		}
	})
}
