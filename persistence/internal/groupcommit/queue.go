package groupcommit

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/persistence"
)

// A request belongs to its caller until the writer takes it. The first to change the state
// wins: a caller that gives up before the writer takes the request knows that nothing was
// written; one that gives up later doesn't.
const (
	waiting int32 = iota
	taken
	abandoned
)

// Request is a write that waits for its commit.
type Request[W any] struct {
	// Write is what the caller handed to [Queue.Do].
	Write W
	// Size is roughly how many bytes it writes.
	Size int

	state atomic.Int32
	done  chan struct{} // has room for the one signal of Answer
	err   error         // valid after that signal

	// Of requests without a waiting caller:
	ctx  context.Context
	call func(error)
}

// Take reports whether the writer may write the request. It returns false if the caller has
// given up, and answers it if it is to be called back.
func (r *Request[W]) Take() bool {
	if r.call != nil && r.ctx.Err() != nil {
		r.abandon(fmt.Errorf("%w: the write was still waiting: %w", persistence.ErrUnavailable, r.ctx.Err()))
		return false
	}
	return r.state.CompareAndSwap(waiting, taken)
}

// Release gives back a request that was taken, when nothing of it was written. It can be
// taken again, unless the caller has given up meanwhile.
func (r *Request[W]) Release() { r.state.CompareAndSwap(taken, waiting) }

// Wanted reports whether the caller is still waiting for a writer to take the request.
func (r *Request[W]) Wanted() bool {
	return r.state.Load() == waiting && (r.call == nil || r.ctx.Err() == nil)
}

// giveUp reports whether no writer has taken the request. In any case none can take it from
// now on.
func (r *Request[W]) giveUp() bool { return r.state.Swap(abandoned) == waiting }

// Answer returns err to the caller. It never blocks. Call it only once.
func (r *Request[W]) Answer(err error) {
	if r.call != nil {
		r.call(err)
		return
	}
	r.err = err
	r.done <- struct{}{}
}

// abandon answers a request that no writer has taken, if its caller is to be called back.
func (r *Request[W]) abandon(err error) {
	if r.call != nil && r.state.CompareAndSwap(waiting, abandoned) {
		r.call(err)
	}
}

// Queue holds the writes that wait for one writer.
type Queue[W any] struct {
	most int

	mu      sync.Mutex
	waiting []*Request[W]
	room    chan struct{} // closed when the writer takes requests; nil: nobody waits for that

	ready chan struct{} // has a value if requests may be waiting
	quit  chan struct{} // closed: no new requests
	gone  chan struct{} // closed: the writer has ended
}

// New returns a queue with room for most waiting writes; further callers block.
func New[W any](most int) *Queue[W] {
	return &Queue[W]{most: most, ready: make(chan struct{}, 1), quit: make(chan struct{}), gone: make(chan struct{})}
}

// put adds a request. If the queue is full, it returns a channel that is closed when it is worth
// another attempt.
func (q *Queue[W]) put(r *Request[W]) (full <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= q.most {
		if q.room == nil {
			q.room = make(chan struct{})
		}
		return q.room
	}
	q.waiting = append(q.waiting, r)
	if len(q.waiting) == 1 {
		q.signal()
	}
	return nil
}

func (q *Queue[W]) signal() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// isClosed reports whether the queue takes no more requests.
func (q *Queue[W]) isClosed() bool {
	select {
	case <-q.quit:
		return true
	default:
		return false
	}
}

// Do hands w to the writer and returns its answer.
func (q *Queue[W]) Do(ctx context.Context, size int, w W) error {
	r := &Request[W]{Write: w, Size: size, done: make(chan struct{}, 1)}
	if q.isClosed() {
		return persistence.ErrClosed
	}
	for full := q.put(r); full != nil; full = q.put(r) {
		select {
		case <-full:
		case <-q.quit:
			return persistence.ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("%w: %d writes are waiting: %w", persistence.ErrUnavailable, q.Len(), ctx.Err())
		}
	}
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		if r.giveUp() {
			return fmt.Errorf("%w: the write was still waiting: %w", persistence.ErrUnavailable, ctx.Err())
		}
	case <-q.gone:
		if r.giveUp() {
			return persistence.ErrClosed
		}
	}
	select {
	case <-r.done: // answered at the same moment
		return r.err
	default:
		return fmt.Errorf("%w: the write was under way: %w", persistence.ErrInDoubt, ctx.Err())
	}
}

// Submit hands w to the writer and returns at once; done gets the answer, on any goroutine.
// If ctx ends before a writer has taken the write, nothing is written. If there is no room,
// or the queue is closed, Submit returns false and never calls done.
func (q *Queue[W]) Submit(ctx context.Context, size int, w W, done func(error)) bool {
	r := &Request[W]{Write: w, Size: size, ctx: ctx, call: done}
	if q.isClosed() || q.put(r) != nil {
		return false
	}
	select {
	case <-q.gone: // perhaps after Ended has looked for requests like this one
		r.abandon(persistence.ErrClosed)
	default:
	}
	return true
}

// Len returns how many requests are waiting.
func (q *Queue[W]) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// Ready returns a channel that has a value when requests may be waiting.
func (q *Queue[W]) Ready() <-chan struct{} { return q.ready }

// Collect returns the waiting requests, up to the given number of requests and bytes, or a single
// one that is larger. It reuses batch.
func (q *Queue[W]) Collect(batch []*Request[W], most, bytesMax int) []*Request[W] {
	// The callers of the last commit have their answers and are about to write again. Let
	// them run, or every other commit has only one write.
	runtime.Gosched()
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.waiting
	n := Fit(all, most, bytesMax)
	q.waiting = append(batch[:0], all[n:]...)
	clear(all[n:])
	if len(q.waiting) > 0 {
		q.signal()
	}
	if q.room != nil {
		close(q.room)
		q.room = nil
	}
	return all[:n]
}

// Fit returns how many of the first requests make one batch: up to the given number of requests and
// bytes, or a single one that is larger.
func Fit[W any](requests []*Request[W], most, bytesMax int) (n int) {
	for size := 0; n < min(len(requests), most); n++ {
		size += requests[n].Size
		if size > bytesMax && n > 0 {
			break
		}
	}
	return n
}

// Quit returns a channel that is closed when the queue takes no more requests. The writer
// then empties the queue and ends.
func (q *Queue[W]) Quit() <-chan struct{} { return q.quit }

// Ended tells callers whose requests came too late that nothing is written. The writer calls
// it as it returns.
func (q *Queue[W]) Ended() {
	close(q.gone)
	q.mu.Lock()
	late := q.waiting
	q.waiting = nil
	q.mu.Unlock()
	for _, r := range late {
		r.abandon(persistence.ErrClosed)
	}
}

// Close refuses new requests and waits until the writer has ended. Call it only once.
func (q *Queue[W]) Close() {
	close(q.quit)
	<-q.gone
}
