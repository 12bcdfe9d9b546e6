package groupcommit

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/persistence"
)

// The states of a [Request]. The caller and the writer race to change the state from waiting. If
// the caller gives up first, nothing is written. If the writer takes the request first, a caller
// that gives up can't know the outcome.
const (
	waiting int32 = iota
	taken
	abandoned
)

// Request is a write that waits for its commit.
type Request[W any] struct {
	// Write is the value that the caller passed to [Queue.Do] or [Queue.Submit].
	Write W
	// Size is the approximate number of bytes that the request writes.
	Size int

	state atomic.Int32
	done  chan struct{} // signalled by Answer; buffered, so that Answer never blocks
	err   error         // result of the write; valid once done is signalled

	// ctx and call are the context and the result callback of a request from [Queue.Submit]. They
	// are nil for a request from [Queue.Do].
	ctx  context.Context
	call func(error)
}

// Take reserves the request for the writer, and reports whether the writer may write it. It returns
// false if the caller has given up. For a request from [Queue.Submit] whose context is done, it
// also passes an error to the callback.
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

// giveUp abandons the request, so that the writer can no longer take it. It returns true if the
// request was still waiting, which means that nothing is written.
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

// abandon passes err to the callback of a request from [Queue.Submit], unless the writer has taken
// the request. It does nothing for other requests.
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
	notFull chan struct{} // closed to wake callers blocked on a full queue; nil if none are

	ready chan struct{} // signals the writer that requests may be waiting
	quit  chan struct{} // closed when the queue stops accepting requests
	gone  chan struct{} // closed when the writer has exited
}

// New returns a queue that holds the given number of requests. When it is full, [Queue.Do] blocks.
func New[W any](most int) *Queue[W] {
	return &Queue[W]{most: most, ready: make(chan struct{}, 1), quit: make(chan struct{}), gone: make(chan struct{})}
}

// put adds r to the queue and returns nil. If the queue is full, put instead returns a channel that
// is closed when the caller should try again.
func (q *Queue[W]) put(r *Request[W]) (full <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= q.most {
		if q.notFull == nil {
			q.notFull = make(chan struct{})
		}
		return q.notFull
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

// isClosed reports whether the queue has stopped accepting requests.
func (q *Queue[W]) isClosed() bool {
	select {
	case <-q.quit:
		return true
	default:
		return false
	}
}

// Do queues w for the writer, and blocks until the writer answers or ctx is done. size is the
// approximate number of bytes that w writes.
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

// Submit queues w for the writer, and returns true without waiting. done receives the result, on
// any goroutine. If ctx is done before the writer has taken the write, nothing is written. If the
// queue is full or closed, Submit returns false and never calls done.
func (q *Queue[W]) Submit(ctx context.Context, size int, w W, done func(error)) bool {
	if done == nil { // without a callback, the writer would wait forever for a caller to take the result
		done = func(error) {}
	}
	r := &Request[W]{Write: w, Size: size, ctx: ctx, call: done}
	if q.isClosed() || q.put(r) != nil {
		return false
	}
	select {
	case <-q.gone: // Ended may have drained the queue before r was added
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

// Collect removes the next batch of requests from the queue, and returns it. most and bytesMax
// limit the batch as in [Fit]. The queue takes over the memory of batch, which the caller must not
// use again.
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
	if q.notFull != nil {
		close(q.notFull)
		q.notFull = nil
	}
	return all[:n]
}

// Fit returns how many requests from the start of the list fit into one batch. most limits their
// number, and bytesMax their total size. A first request that exceeds bytesMax forms a batch by
// itself.
func Fit[W any](requests []*Request[W], most, bytesMax int) (n int) {
	for size := 0; n < min(len(requests), most); n++ {
		size += requests[n].Size
		if size > bytesMax && n > 0 {
			break
		}
	}
	return n
}

// Quit returns a channel that is closed when the queue stops accepting requests. The writer should
// then drain the queue and exit.
func (q *Queue[W]) Quit() <-chan struct{} { return q.quit }

// Ended fails the requests that are still queued with persistence.ErrClosed. The writer calls it
// when it exits.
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
