package saga

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// local holds the state that all sagas of one type share on a node. The zero value is ready for
// use.
type local struct {
	mu       sync.Mutex
	entities map[*entity]Status
	// attempts maps a saga's id to a latch that opens when the saga's latest attempt has returned.
	attempts map[string]*actor.Latch
	calling  int      // number of goroutines that are calling the reminder store
	queue    []func() // queued calls to the reminder store, at most one per saga
	// completions holds the events that record the success of a saga's irreversible last step, by
	// saga id, until they are stored. If the write fails and the entity restarts, it finds the
	// success here instead of treating the step's outcome as unknown.
	completions map[string]completion
	writeErr    error
	failedAt    time.Time
}

// completion holds the not yet stored events that record the success of a saga's last step.
type completion struct {
	at     int // the saga's position (progress.at) when the step succeeded
	events []event
	fanOut *fanOut // set instead of events if the actor stopped with unstored results of branches
}

const (
	// maxCompletions limits the size of local.completions. A limit is needed because an entry is
	// never removed if its saga moves to another node.
	maxCompletions = 1 << 14
	// maxCalls limits the concurrent calls to the reminder store, and thus the connections that
	// they use.
	maxCalls = 16
	// maxWriteRetry is the maximum backoff before a saga retries a failed call to the reminder
	// store.
	maxWriteRetry = 10 * time.Second
)

func (l *local) set(e *entity, s Status) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entities == nil {
		l.entities = map[*entity]Status{}
	}
	l.entities[e] = s
}

func (l *local) remove(e *entity) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.entities, e)
	if len(l.entities) == 0 {
		l.entities = nil // an empty map would keep the memory of its peak size
	}
}

func (l *local) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entities)
}

// setCompletion remembers c, the unstored success of the last step of the saga id. A zero c removes
// the entry.
func (l *local) setCompletion(id string, c completion) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case c.events == nil && c.fanOut == nil:
		delete(l.completions, id)
	case l.completions == nil:
		l.completions = map[string]completion{id: c}
	case len(l.completions) < maxCompletions:
		l.completions[id] = c
	}
}

func (l *local) completion(id string) completion {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.completions[id]
}

// find returns the ids of up to q.Most sagas in this node's memory that have q.Status and sort
// after q.After, in the order of the index.
func (l *local) find(q findLocal) (ids []string) {
	l.mu.Lock()
	for e, s := range l.entities { //det:ok sorted below
		if s == q.Status {
			ids = append(ids, e.id)
		}
	}
	l.mu.Unlock()
	ids = slices.DeleteFunc(ids, func(id string) bool { return compareIDs(id, q.After) <= 0 })
	slices.SortFunc(ids, compareIDs)
	return ids[:min(len(ids), max(0, q.Most))]
}

// exclude ensures that this node runs only one step attempt of the saga id at a time. It blocks
// until the saga's earlier attempts have returned, even those started before its actor restarted.
// The caller must call end when its own attempt has returned.
func (l *local) exclude(sys *actor.System, id string) (end func()) {
	own := new(actor.Latch)
	l.mu.Lock()
	if l.attempts == nil {
		l.attempts = map[string]*actor.Latch{}
	}
	earlier := l.attempts[id]
	l.attempts[id] = own
	l.mu.Unlock()
	if earlier != nil {
		sys.Executor().Wait(earlier)
	}
	return func() {
		l.mu.Lock()
		if l.attempts[id] == own {
			delete(l.attempts, id)
		}
		l.mu.Unlock()
		own.Open()
	}
}

// submit queues call, which uses the reminder store, to run on one of at most maxCalls goroutines.
// Queued calls have no goroutine of their own, because the Go runtime never frees all the memory of
// a burst of goroutines. call must not panic.
func (l *local) submit(sys *actor.System, call func()) {
	l.mu.Lock()
	l.queue = append(l.queue, call)
	start := l.calling < maxCalls
	if start {
		l.calling++
	}
	l.mu.Unlock()
	if start {
		sys.Executor().Go(func() {
			for call := l.take(); call != nil; call = l.take() {
				call()
			}
		})
	}
}

// take dequeues the next call to the reminder store. If there is none, it returns nil, and the
// calling worker goroutine must exit.
func (l *local) take() (call func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		l.calling, l.queue = l.calling-1, nil
		return nil
	}
	call, l.queue[0] = l.queue[0], nil
	l.queue = l.queue[1:]
	return call
}

func (l *local) writeFailed(now time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writeErr, l.failedAt = err, now
}

// err returns the latest error from writing to the reminder store, or nil if that error is
// outdated. Failed writes are retried, so a lasting fault produces a new error at least every
// maxWriteRetry+storeTimeout. An error that is older than that counts as outdated.
func (l *local) err(now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.failedAt) > maxWriteRetry+storeTimeout {
		return nil
	}
	return l.writeErr
}
