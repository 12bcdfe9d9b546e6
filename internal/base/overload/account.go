package overload

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// MessageOverhead is what a waiting message costs besides its contents, in bytes.
const MessageOverhead = 64

// Account counts the bytes that wait in all queues of a system, and decides which queues may grow. It is safe for concurrent use.
//
// By default the [Heap] decides whether to refuse, and the counted bytes only say where. If the program has chosen a limit, no queue may hold
// more than the account has left for the others. So the largest queue is limited first, and a single queue gets half of the limit.
type Account struct {
	limit   int64 // 0: nothing is counted or refused
	chosen  bool  // the limit refuses messages; otherwise it only sizes the windows of flow control
	grain   int64
	Heap    Heap
	Sizes   Sizes
	Callers Callers
	Refusals
	used    atomic.Int64
	opaque  atomic.Int64 // the part of used whose messages may refer to more memory than their sizes say
	fanouts fanouts
}

// NewAccount returns an account with a limit in bytes; 0 means no limit.
func NewAccount(limit int64) *Account {
	return &Account{limit: limit, chosen: true, grain: max(min(limit>>10, 1<<10), min(limit>>16, 16<<10))}
}

// NewAccountIn returns an account that follows the heap of a memory. If chosen is positive, it is the limit, and if
// it is negative there is no limit. If chosen is 0, the heap decides, and flow control gets a quarter of the memory's limit.
func NewAccountIn(memory Memory, now func() time.Time, chosen int64) *Account {
	a := NewAccount(max(cmp.Or(chosen, memory.Limit()/4), 0))
	a.chosen = chosen != 0
	a.Heap.init(memory, now)
	return a
}

// Grain returns how many bytes every queue may hold, unless the memory is exhausted.
// The grain is 1 KiB for limits from 1 to 64 MiB, and grows or shrinks with the limit beyond them.
func (a *Account) Grain() int64 { return a.grain }

// Slack returns how many bytes a queue may leave uncounted now. While each message may be one too many, the result is negative, and
// below all that a queue has counted in advance.
func (a *Account) Slack() int64 {
	if a.Heap.strict.Load() {
		return math.MinInt64
	}
	return a.grain
}

// Limit returns the bytes that flow control may fill, or 0 if there is no limit.
func (a *Account) Limit() int64 { return a.limit }

// Used returns how many bytes wait.
func (a *Account) Used() int64 { return a.used.Load() }

// SizeOf returns what a waiting message costs, or 0 if there is no limit. It may wait for a garbage collection, and call user
// code; see [Sizes.Of].
func (a *Account) SizeOf(msg any) int64 {
	if a.limit == 0 {
		return 0
	}
	if a.Heap.rising.Load() {
		a.Heap.look()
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
	opaque atomic.Int64 // the part of held that is in Account.opaque
	// heapBefore is the least live heap since the queue's backlog began; 0: unknown.
	heapBefore atomic.Int64
	// floodEndsBelow is the value of held below which the queue releases its headroom. It is 0 unless
	// the queue has reserved headroom.
	floodEndsBelow atomic.Int64
	// heapAfterFlood is the least live heap since a flood has ended within the current backlog, or 0.
	heapAfterFlood atomic.Int64
}

// Held returns how many bytes the queue holds.
func (q *Queue) Held() int64 { return q.held.Load() }

// TakeFor counts n bytes for a queue, and reports whether they fit. The bytes include a message of the given size, which is a sample of what
// the queue holds; msg is nil for a batch. TakeFor calls no method of the message. It may wait for a garbage collection.
func (a *Account) TakeFor(q *Queue, n int64, msg any, size int64) bool {
	if a.chosen && !a.isWithinLimit(q, n) {
		return false
	}
	if a.Heap.limit > 0 && (q.held.Load()+n > a.grain || a.Heap.exhausted.Load()) {
		opaque := msg == nil || a.Sizes.isOpaque(msg)
		// Beside a chosen limit, the heap stops only the messages whose contents that limit can't see.
		if (opaque || !a.chosen) && !a.isWithinHeap(q, n, opaque) {
			return false
		}
		if opaque {
			q.opaque.Add(n)
			a.opaque.Add(n)
		}
	}
	a.forceOnce(q, n, msg, size)
	return true
}

// isWithinLimit applies a chosen limit. An almost empty account takes one message of any size.
func (a *Account) isWithinLimit(q *Queue, n int64) bool {
	used, held := a.used.Load(), q.held.Load()
	return held+n <= max(a.limit-used, a.grain) || held == 0 && used <= a.limit/16
}

// isWithinHeap applies the rules of the heap.
func (a *Account) isWithinHeap(q *Queue, n int64, opaque bool) bool {
	h, b := &a.Heap, a.backlogOf(q, n, opaque, !a.chosen)
	if !a.chosen {
		h.noteFlood(q, b)
	}
	fits := func() bool { return !h.isTooLarge(b) && (b.held == n || !h.exhausted.Load()) }
	if fits() {
		return true
	}
	h.Verify()
	return fits()
}

// backlogOf describes a queue with n further bytes, and measures the heap if that is due.
func (a *Account) backlogOf(q *Queue, n int64, opaque, mayFlood bool) backlog {
	h := &a.Heap
	b := backlog{held: q.held.Load() + n, used: a.used.Load() + n, heapBefore: q.heapBefore.Load()}
	b.mayFlood = mayFlood && b.heapBefore != 0
	most := max(h.limit/32, (b.used-h.live.Load())/4) // what exceeds the live heap is certainly shared
	if opaque {
		b.opaque = max(a.opaque.Load()-q.opaque.Load(), 0) + b.held
		most = max(h.limit/1024, b.opaque/8)
	}
	h.watch(b, most)
	if b.heapBefore == 0 || h.live.Load() < b.heapBefore {
		b.heapBefore = max(h.latest(), 1)
		q.heapBefore.Store(b.heapBefore)
	}
	return b
}

// startBytes stands for the state of a new entity when the account decides whether to measure the heap.
const startBytes = 1 << 10

// NoteStart records that an entity starts, whose state no queue counts. It may wait for a garbage collection.
func (a *Account) NoteStart() {
	if h := &a.Heap; h.limit > 0 {
		h.starts.Add(startBytes)
		used := a.used.Load()
		h.watch(backlog{used: used}, max(h.limit/128, used/8))
	}
}

// IsExhausted reports whether the heap is nine tenths full and has gone on growing, so that no further entity should start. It may wait for
// a garbage collection.
func (a *Account) IsExhausted() bool {
	if a.limit == 0 || !a.Heap.exhausted.Load() {
		return false
	}
	a.Heap.Verify()
	return a.Heap.exhausted.Load()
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
		shared = all
		if left > 0 {
			shared = int64(float64(all) * float64(n) / float64(left+n))
		}
		if q.shared.CompareAndSwap(all, all-shared) {
			break
		}
	}
	for all := q.opaque.Load(); all > max(left, 0); all = q.opaque.Load() {
		if q.opaque.CompareAndSwap(all, max(left, 0)) {
			a.opaque.Add(max(left, 0) - all)
		}
	}
	if left == 0 && q.heapBefore.Load() != 0 {
		q.heapBefore.Store(0)
		q.heapAfterFlood.Store(0)
	}
	used := a.used.Add(shared - n)
	if q.floodEndsBelow.Load() != 0 {
		a.Heap.endFloodIfSmall(q, used)
	}
	a.Heap.shrunk(used)
	if used <= a.limit/32 && a.fanouts.inUse.Load() {
		a.fanouts.forget()
	}
}

// Allowance returns how many bytes a queue may hold while the other queues stay as they are. It is for a consumer that
// slows its source down instead of refusing messages. Without a limit, it returns a huge number.
func (a *Account) Allowance(q *Queue) int64 {
	if a.limit == 0 {
		return sizeMax
	}
	h, others := &a.Heap, a.used.Load()-q.held.Load()+q.shared.Load()
	if !a.chosen && q.held.Load() > a.grain && h.isTooLarge(a.backlogOf(q, 0, true, false)) {
		return a.grain
	}
	if !a.chosen && others > a.limit/2 && h.latest() < h.level(fullPercent) { // a backlog that the heap has room for stalls no stream
		others = a.limit / 2
	}
	return max((a.limit-others)/2, a.grain)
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
