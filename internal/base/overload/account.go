package overload

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/wire"
)

// MessageOverhead is what a waiting message costs besides its contents, in bytes.
const MessageOverhead = 64

// Account counts the bytes that wait in all queues of a system. No queue may hold more than the account has left for
// the others. So the largest queue is limited first, and a single queue gets half of the limit. An Account is safe for
// concurrent use.
type Account struct {
	limit int64 // 0: nothing is counted or refused
	grain int64
	Sizes Sizes
	Refusals
	used    atomic.Int64
	fanouts fanouts
	heap    heap
}

// NewAccount returns an account with a limit in bytes; 0 means no limit.
func NewAccount(limit int64) *Account {
	return &Account{limit: limit, grain: max(min(limit>>10, 1<<10), min(limit>>16, 16<<10))}
}

// NewAccountIn returns an account whose estimates are checked against the heap. If chosen is positive, it is the limit, and if
// it is negative there is no limit. If chosen is 0, the limit is a quarter of the memory's limit, and a free heap may lift it.
func NewAccountIn(memory Memory, chosen int64) *Account {
	memoryLimit, limit := memory.Limit(), max(chosen, 0)
	if chosen == 0 {
		limit = memoryLimit / 4
	}
	a := NewAccount(limit)
	a.heap.memory, a.heap.limit, a.heap.lifts = memory, memoryLimit, chosen == 0
	a.Sizes.hints = a.heap.lifts
	return a
}

// Unlimited is the argument of actor.Extension that returns the account of a system. S is *actor.System.
func Unlimited[S any](S) (*Account, error) { return NewAccount(0), nil }

// Grain returns how many bytes every queue may hold, however full the account is. A queue may leave that many uncounted.
// The grain is 1 KiB for limits from 1 to 64 MiB, and grows or shrinks with the limit beyond them.
func (a *Account) Grain() int64 { return a.grain }

// Limit returns the limit in bytes, or 0 if there is none.
func (a *Account) Limit() int64 { return a.limit }

// Used returns how many bytes wait.
func (a *Account) Used() int64 { return a.used.Load() }

// SizeOf returns what a waiting message costs, or 0 if there is no limit. It may call user code; see [Sizes.Of].
func (a *Account) SizeOf(msg any) int64 {
	if a.limit == 0 {
		return 0
	}
	return MessageOverhead + a.Sizes.Of(msg)
}

// SizeOfOwned is [Account.SizeOf] by [Sizes.OfOwned]. If the message's MessageSize method panics, only the overhead counts.
func (a *Account) SizeOfOwned(msg any) (size int64) {
	defer func() { _ = recover() }()
	size = MessageOverhead
	return size + a.Sizes.OfOwned(msg)
}

// Queue is the part of an [Account] that one consumer holds. The zero value holds nothing. A Queue is safe for concurrent use.
type Queue struct {
	held   atomic.Int64
	shared atomic.Int64 // the part of held that the account counts for other queues
	// heapBefore is the least live heap since the queue's backlog began; 0: unknown.
	heapBefore atomic.Int64
}

// Held returns how many bytes the queue holds.
func (q *Queue) Held() int64 { return q.held.Load() }

// Take counts n bytes for a queue, and reports whether they fit. An almost empty account takes one message of any size.
func (a *Account) Take(q *Queue, n int64) bool {
	fits := a.fits(q, n)
	if fits {
		a.Force(q, n)
	}
	return fits
}

func (a *Account) fits(q *Queue, n int64) bool {
	used, held := a.used.Load(), q.held.Load()
	if held+n <= max(a.left(used), a.grain) || held == 0 && used <= a.limit/16 {
		return true
	}
	if !a.heap.isFree(used + n) {
		return false
	}
	a.heap.granted.Store(max(used+n-a.limit/2, 0))
	return true
}

// left returns how many bytes the account has left while it counts used bytes. What the heap has granted beyond a queue's share
// takes no room, so a flood that the heap stops leaves half of the limit to the other queues, like any other flood.
func (a *Account) left(used int64) int64 {
	return a.limit - used + min(a.heap.granted.Load(), max(used-a.limit/2, 0))
}

// TakeFor is [Account.Take] for n bytes that include a message of the given size. The message is a sample of what the queue
// holds, and tells the account whether to check its estimates against the heap. TakeFor calls no method of the message.
func (a *Account) TakeFor(q *Queue, n int64, msg any, size int64) bool {
	if a.heap.limit > 0 && q.held.Load()+n > a.grain {
		sample := a.Sizes.sampleOf(msg)
		if sample.mayBeMore && q.held.Load() > a.grain && a.heap.isFilledBy(q) {
			return false
		}
		if sample.mayBeLess && a.heap.lifts && a.used.Load()+n > a.limit/16 {
			a.heap.inDoubt.Store(true)
		}
	}
	if !a.fits(q, n) {
		return false
	}
	a.forceOnce(q, n, msg, size)
	return true
}

// Force counts n bytes for a queue, even beyond the limit.
func (a *Account) Force(q *Queue, n int64) {
	if n != 0 {
		a.used.Add(n)
		q.held.Add(n)
	}
}

// Release returns n bytes that no longer wait in a queue.
func (a *Account) Release(q *Queue, n int64) {
	if n == 0 {
		return
	}
	left, shared := q.held.Add(-n), int64(0)
	for all := q.shared.Load(); all != 0; all, shared = q.shared.Load(), 0 {
		if shared = all; left > 0 {
			shared = int64(float64(all) * float64(n) / float64(left+n))
		}
		if q.shared.CompareAndSwap(all, all-shared) {
			break
		}
	}
	if left == 0 && q.heapBefore.Load() != 0 {
		q.heapBefore.Store(0)
	}
	if a.used.Add(shared-n) > a.limit/32 {
		return
	}
	if a.fanouts.inUse.Load() {
		a.fanouts.forget()
	}
	if a.heap.inDoubt.Load() {
		a.heap.settle()
	}
}

// Allowance returns how many bytes a queue may hold while the other queues stay as they are. It is for a consumer that
// slows its source down instead of refusing messages. Without a limit, it returns a huge number.
func (a *Account) Allowance(q *Queue) int64 {
	if a.limit == 0 {
		return sizeMax
	}
	return max((a.limit-a.used.Load()+q.held.Load()-q.shared.Load())/2, a.grain)
}

// Charge is the bytes of one message in a buffer. The charges of a buffer's messages share a [Queue], so the buffer needs no
// state of its own. A nil Charge stands for a message that isn't counted.
type Charge struct {
	account *Account
	queue   *Queue
	bytes   atomic.Int64
}

// Charge counts a message that joins a buffer, and reports whether it fits. behind is the charge of the buffer's last
// message, or nil. With force, and for Troupe's own messages, it always fits. Charge may call user code; see [Sizes.Of].
func (a *Account) Charge(behind *Charge, msg any, force bool) (c *Charge, fits bool) {
	if a.limit == 0 {
		return nil, true
	}
	msg, _ = wire.Untrace(msg)
	c = &Charge{account: a}
	if behind != nil {
		c.queue = behind.queue
	} else {
		c.queue = &Queue{}
	}
	size := a.SizeOf(msg)
	if !a.TakeFor(c.queue, size, msg, size) {
		if !force && !IsOwn(msg, false) {
			return nil, false
		}
		a.Force(c.queue, size)
	}
	c.bytes.Store(size)
	return c, true
}

// Release returns the bytes of a message that has left its buffer. Further calls do nothing.
func (c *Charge) Release() {
	if c != nil {
		c.account.Release(c.queue, c.bytes.Swap(0))
	}
}
