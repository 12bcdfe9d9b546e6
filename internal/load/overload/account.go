package overload

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// MessageOverhead is the number of bytes that is counted for each queued message in addition to its
// contents.
const MessageOverhead = 64

// Account counts the bytes of the messages in all queues of an actor system, and decides which
// queues may grow. It is safe for concurrent use.
//
// By default, the live heap (see [Heap]) determines whether messages are refused, and the byte
// counts only determine which queues refuse them. If the program configures a limit, no queue may
// hold more bytes than remain free under that limit. So the largest queue is limited first, and a
// single queue can use half of the limit.
type Account struct {
	limit int64 // limit on the bytes of all queues; 0 disables the accounting
	// explicitLimit is set if the program configured the limit, which is then enforced by refusing
	// messages. Otherwise the limit only sizes flow-control windows.
	explicitLimit bool
	grain         int64
	Heap          Heap
	Sizes         Sizes
	Callers       Callers
	Refusals
	used atomic.Int64
	// opaque is the number of queued bytes that belong to opaque messages, which may refer to more
	// memory than their estimated sizes include.
	opaque  atomic.Int64
	fanouts fanouts
}

// NewAccount returns an account with a limit in bytes; 0 means no limit.
func NewAccount(limit int64) *Account {
	return &Account{limit: limit, explicitLimit: true, grain: max(min(limit>>10, 1<<10), min(limit>>16, 16<<10))}
}

// NewAccountIn returns an account that counts the bytes of queued messages, and also monitors the
// size of the live heap through memory. explicitLimit sets the limit on queued bytes:
//
//   - A positive value is the limit.
//   - A negative value means no limit.
//   - With 0, messages are refused only when memory is low. Senders that use flow control then size
//     their windows to share a quarter of the process's memory limit.
func NewAccountIn(memory Memory, now func() time.Time, explicitLimit int64) *Account {
	a := NewAccount(max(cmp.Or(explicitLimit, memory.Limit()/4), 0))
	a.explicitLimit = explicitLimit != 0
	a.Heap.init(memory, now)
	return a
}

// Grain returns the number of bytes that any queue may hold regardless of the other queues, unless
// memory is exhausted. It is 1 KiB for account limits from 1 to 64 MiB, less for smaller limits,
// and up to 16 KiB for larger ones.
func (a *Account) Grain() int64 { return a.grain }

// Slack returns how many bytes a queue may currently accept before it must report them to the
// account. When memory is so low that every message must be checked, it returns math.MinInt64,
// which forces a check even in a queue that has reserved bytes in advance.
func (a *Account) Slack() int64 {
	if a.Heap.strict.Load() {
		return math.MinInt64
	}
	return a.grain
}

// Limit returns the total number of bytes that flow-controlled queues may hold, or 0 if there is no
// limit.
func (a *Account) Limit() int64 { return a.limit }

// Used returns the number of bytes that are counted for all queues together.
func (a *Account) Used() int64 { return a.used.Load() }

// SizeOf returns the number of bytes to count for msg while it is queued, or 0 if the account has
// no limit. It may block for a garbage collection, and may call the message's MessageSize method;
// see [Sizes.Of].
func (a *Account) SizeOf(msg any) int64 {
	if a.limit == 0 {
		return 0
	}
	if a.Heap.rising.Load() {
		a.Heap.poll()
	}
	return MessageOverhead + a.Sizes.Of(msg)
}

// SizeOfOwned is like [Account.SizeOf], but uses the deeper estimate of [Sizes.OfOwned]. If the
// message's MessageSize method panics, it returns [MessageOverhead].
func (a *Account) SizeOfOwned(msg any) (size int64) {
	defer func() { _ = recover() }()
	size = MessageOverhead
	return size + a.Sizes.OfOwned(msg)
}

// Queue holds the byte counters of one mailbox, stash or buffer in an [Account]. It doesn't store
// messages. The zero value is an empty queue. A Queue is safe for concurrent use.
type Queue struct {
	held atomic.Int64
	// shared is the number of this queue's bytes that are left out of the account's total, because
	// the same payloads are counted for another queue.
	shared atomic.Int64
	// opaque is the number of this queue's bytes that belong to messages whose size estimates may
	// be incomplete. They are included in Account.opaque.
	opaque atomic.Int64
	// heapBefore is the smallest live heap size seen since the queue was last empty, or 0 if
	// unknown. Heap growth during the backlog is measured from it.
	heapBefore atomic.Int64
	// floodEndsBelow is non-zero while the queue's backlog is so large that it has lowered the
	// runtime's memory limit with ReserveHeadroom. The reservation is released when the queue holds
	// fewer than this many bytes.
	floodEndsBelow atomic.Int64
	// heapAfterFlood is the smallest live heap size seen since the queue's last flood (a very large
	// backlog) subsided. It is 0 if none has subsided since the queue was last empty.
	heapAfterFlood atomic.Int64
}

// Held returns how many bytes the queue holds.
func (q *Queue) Held() int64 { return q.held.Load() }

// TakeFor adds n bytes to q if they fit, and reports whether it did. msg is the message being
// queued, or nil if several are queued at once. size is the size of msg; n may also cover earlier
// and future messages, which are assumed to resemble msg. TakeFor calls no method of msg, but may
// block for a garbage collection.
func (a *Account) TakeFor(q *Queue, n int64, msg any, size int64) bool {
	if a.explicitLimit && !a.isWithinLimit(q, n) {
		return false
	}
	if a.Heap.limit > 0 && (q.held.Load()+n > a.grain || a.Heap.exhausted.Load()) {
		opaque := msg == nil || a.Sizes.isOpaque(msg)
		// With an explicit limit, check the heap only for opaque messages, whose real size that
		// limit can't account for.
		if (opaque || !a.explicitLimit) && !a.isWithinHeap(q, n, opaque) {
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

// TakeLasting is like [Account.TakeFor] for n bytes that stay in memory instead of being consumed. It also
// refuses them if they would fill the heap, because waiting wouldn't free it again.
func (a *Account) TakeLasting(q *Queue, n int64) bool {
	h := &a.Heap
	fits := func() bool { return h.limit == 0 || n <= a.grain || h.latest()+n <= h.level(fullPercent) }
	if !fits() {
		h.Verify()
	}
	return fits() && a.TakeFor(q, n, []byte(nil), n)
}

// isWithinLimit reports whether the explicitly configured limit allows q to grow by n bytes. If q
// is empty and the account is almost empty, one message of any size is allowed.
func (a *Account) isWithinLimit(q *Queue, n int64) bool {
	used, held := a.used.Load(), q.held.Load()
	return held+n <= max(a.limit-used, a.grain) || held == 0 && used <= a.limit/16
}

// isWithinHeap reports whether the live heap leaves enough memory for q to grow by n bytes. opaque
// indicates that the new message may be larger than its estimate.
func (a *Account) isWithinHeap(q *Queue, n int64, opaque bool) bool {
	h, b := &a.Heap, a.backlogOf(q, n, opaque, !a.explicitLimit)
	if !a.explicitLimit {
		h.noteFlood(q, b)
	}
	fits := func() bool { return !h.isTooLarge(b) && (b.held == n || !h.exhausted.Load()) }
	if fits() {
		return true
	}
	// The last measurement may include memory that has since become garbage. Refresh it before
	// refusing the message.
	h.Verify()
	return fits()
}

// backlogOf describes q as it would be with n more bytes. It also measures the heap if the queues
// have grown enough since the last measurement.
func (a *Account) backlogOf(q *Queue, n int64, opaque, mayFlood bool) backlog {
	h := &a.Heap
	b := backlog{held: q.held.Load() + n, used: a.used.Load() + n, heapBefore: q.heapBefore.Load()}
	b.mayFlood = mayFlood && b.heapBefore != 0
	// Counted bytes in excess of the live heap must be shared data.
	most := max(h.limit/32, (b.used-h.live.Load())/4)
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

// startBytes is the assumed size of a new entity's state. It is used only to decide when to measure
// the heap again.
const startBytes = 1 << 10

// NoteStart records that an entity is starting, and measures the heap if many have started since
// the last measurement. Entity states use memory that no queue counts. NoteStart may block for a
// garbage collection.
func (a *Account) NoteStart() {
	if h := &a.Heap; h.limit > 0 {
		h.starts.Add(startBytes)
		used := a.used.Load()
		h.watch(backlog{used: used}, max(h.limit/128, used/8))
	}
}

// IsExhausted reports whether the live heap has kept growing beyond 90 % of the memory limit, in
// which case no further entity should start. It may block for a garbage collection.
func (a *Account) IsExhausted() bool {
	if a.limit == 0 || !a.Heap.exhausted.Load() {
		return false
	}
	a.Heap.Verify()
	return a.Heap.exhausted.Load()
}

// Force adds n bytes to q without checking any limit.
func (a *Account) Force(q *Queue, n int64) {
	if n != 0 {
		a.used.Add(n)
		q.held.Add(n)
	}
}

// Release subtracts n bytes from q and from the account, after messages have left the queue.
func (a *Account) Release(q *Queue, n int64) {
	if n == 0 {
		return
	}
	left, shared := q.held.Add(-n), int64(0)
	// Shared bytes aren't in a.used, and must not be subtracted from it. The queue doesn't record
	// which messages were shared, so release a proportional part.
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

// Allowance returns how many bytes a queue may hold while the other queues stay as they are. It is
// for a consumer that slows its source down instead of refusing messages. Without a limit, it
// returns a huge number.
func (a *Account) Allowance(q *Queue) int64 {
	if a.limit == 0 {
		return sizeMax
	}
	h, others := &a.Heap, a.used.Load()-q.held.Load()+q.shared.Load()
	if !a.explicitLimit && q.held.Load() > a.grain && h.isTooLarge(a.backlogOf(q, 0, true, false)) {
		return a.grain
	}
	// Don't stall a stream for other backlogs while the heap has free capacity.
	if !a.explicitLimit && others > a.limit/2 && h.latest() < h.level(fullPercent) {
		others = a.limit / 2
	}
	return max((a.limit-others)/2, a.grain)
}

// Charge records the bytes that are counted for one buffered message. The charges of one buffer's
// messages share a [Queue], so the buffer needs no accounting state of its own. A nil Charge
// represents a message that isn't counted.
type Charge struct {
	account *Account
	queue   *Queue
	bytes   atomic.Int64
}

// Charge counts msg as it is appended to a buffer, and reports whether it fits. behind is the
// charge of the buffer's last message, or nil if there is none. A message always fits if force is
// set or it belongs to one of Troupe's protocols. Charge may call user code; see [Sizes.Of].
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

// Release subtracts the message's bytes from the account, after the message has left its buffer.
// Further calls do nothing.
func (c *Charge) Release() {
	if c != nil {
		c.account.Release(c.queue, c.bytes.Swap(0))
	}
}
