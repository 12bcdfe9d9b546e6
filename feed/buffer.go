package feed

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// capacityWait is how long Sink.Deliver waits for a full buffer to drain before it pauses the
// partition. Pausing makes most sources discard the records that they have prefetched, so a short
// wait is cheaper.
const capacityWait = 100 * time.Millisecond

// counters holds a feed's record and retry counts on this node, for [Stats].
type counters struct{ confirmed, duplicates, skipped, deadLetters, retries atomic.Uint64 }

// shared holds the settings and counters that all partitions of a feed use.
type shared struct {
	settings
	sys       *actor.System
	counters  counters
	histories *historyStore

	account    *overload.Account
	queue      overload.Queue // accounts for the memory of all buffered records
	partitions atomic.Int64   // number of partitions assigned to this node
}

// bytesMax returns how many bytes one partition may buffer now: an equal share of the memory that
// the node allows the feed, but at most Config.BufferBytes.
func (s *shared) bytesMax() int {
	return int(min(int64(s.bufferBytes), max(s.account.Allowance(&s.queue)/max(s.partitions.Load(), 1), 1)))
}

// buffer tracks how many records of one partition are in memory, and which offset can be committed.
// The source, the partition's actor and the committing goroutine share it.
type buffer struct {
	*shared
	id      Partition
	drained actor.Latch // opens when the partition's actor has stopped, for any reason

	mu             sync.Mutex
	inbox          []any // messages queued for the partition's actor
	awake          bool  // the partition's actor has been notified of queued messages
	records, bytes int
	// hasCapacity opens when a full buffer has free capacity again. It is nil unless the source is
	// waiting for that.
	hasCapacity *actor.Latch
	paused      bool
	ended       bool // the partition is no longer assigned to this node
	// first is the offset of the first fetched record, and end is the partition's end offset at the
	// broker. Both are used to compute the lag.
	first, end  int64
	fetched     bool // at least one record has been fetched
	progress    Progress
	done        relay.Position
	begun       bool // a record is finished, so the partition has an offset to commit
	uncommitted bool
	failure     error // error that keeps the partition paused until Feed.Resume
	stopped     error // why a rejected record has stopped the partition, or nil
	stalled     error
	conditionAt int64 // the offset of the record that has stopped or stalled the partition
	// history is the partition's history, including the progress of this assignment. saved is the latest
	// value of it that the journal is known to have. Both are zero until the history is loaded.
	history, saved history
}

// wake tells a partition's actor that its inbox has messages.
type wake struct{}

func (b *buffer) post(to actor.PID, msg any) {
	b.mu.Lock()
	b.inbox = append(b.inbox, msg)
	awake := b.awake
	b.awake = true
	b.mu.Unlock()
	if !awake && !b.drained.IsOpen() {
		to.Tell(wake{})
	}
}

func (b *buffer) takeInbox() (messages []any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	messages, b.inbox, b.awake = b.inbox, nil, false
	return messages
}

// fill adds the number and size of the records in f to the buffer's totals. If the buffer is then
// full and the partition isn't paused, fill returns a latch that opens when capacity is freed.
func (b *buffer) fill(f Fetch) (hasCapacity *actor.Latch) {
	bytes := 0
	for i := range f.Records {
		bytes += f.Records[i].size()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.End > 0 {
		b.end = f.End
	}
	if len(f.Records) == 0 {
		return nil
	}
	if !b.fetched {
		b.first, b.fetched = f.Records[0].Offset, true
	}
	b.charge(bytes)
	b.records, b.bytes = b.records+len(f.Records), b.bytes+bytes
	if b.isFull() && !b.paused {
		b.hasCapacity = &actor.Latch{}
	}
	return b.hasCapacity
}

func (b *buffer) isFull() bool { return b.records >= b.bufferRecords || b.bytes >= b.bytesMax() }

// charge adds bytes, which may be negative, to the node's memory accounting. The caller must hold
// b.mu.
func (b *buffer) charge(bytes int) {
	if !b.ended && b.account.Limit() > 0 {
		b.account.Force(&b.queue, int64(bytes))
	}
}

// pauseIfFull pauses the partition if its buffer is still full after the source has waited for free
// capacity.
func (b *buffer) pauseIfFull() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hasCapacity = nil
	if b.isFull() {
		b.setPaused(true)
	}
}

// setPaused pauses or resumes the partition at the source. The caller must hold b.mu, which keeps
// these calls in order and prevents any call after the assignment has ended.
func (b *buffer) setPaused(paused bool) {
	if paused != b.paused && !b.ended {
		b.paused = paused
		defer contain.Panic(func(p *actor.PanicError) {
			b.failure = fmt.Errorf("partition %v: Source.SetPaused has panicked: %v", b.id, p.Value)
		})
		b.source.SetPaused(b.id, paused)
	}
}

// resumeIfDrained resumes a paused partition once its buffer is at most half full, unless the
// partition has failed. The caller must hold b.mu.
func (b *buffer) resumeIfDrained() {
	if b.failure == nil && b.records <= b.bufferRecords/2 && b.bytes <= b.bytesMax()/2 {
		b.setPaused(false)
	}
}

// advance records that the records described by t are finished: it moves the offset to commit
// forward, and frees their buffer capacity.
func (b *buffer) advance(t trimmed, topicID string) {
	b.mu.Lock()
	if !b.begun || t.last.After(b.done) {
		b.done, b.begun, b.uncommitted = t.last, true, true
		b.progress = Progress{Partition: b.id, TopicID: topicID, Offset: t.last.Offset, Epoch: t.last.Epoch}
		b.history.next = max(b.history.next, t.last.Offset+1)
	}
	b.mu.Unlock()
	b.free(t.records, t.bytes)
}

func (b *buffer) free(records, bytes int) {
	b.mu.Lock()
	b.charge(-bytes)
	b.records, b.bytes = b.records-records, b.bytes-bytes
	b.resumeIfDrained()
	hasCapacity, full := b.hasCapacity, b.isFull()
	b.mu.Unlock()
	if hasCapacity != nil && !full {
		hasCapacity.Open()
	}
}

// forget discards the partition's progress after its topic was deleted and recreated. first is the
// offset of the first record fetched from the new topic.
func (b *buffer) forget(first int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.first, b.begun, b.uncommitted = first, false, false
}

func (b *buffer) currentHistory() history {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.history
}

// changeHistory replaces the partition's history with the result of change.
func (b *buffer) changeHistory(change func(history) history) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history = change(b.history)
}

// unsavedHistory returns the partition's history, and reports whether the journal still lacks it.
func (b *buffer) unsavedHistory() (history, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.history, b.history != b.saved && b.histories.exists()
}

// loadHistory replaces the partition's history with the stored one.
func (b *buffer) loadHistory(parent context.Context) error {
	ctx, cancel := b.limit(parent, b.timeout)
	defer cancel()
	stored, _, err := b.histories.load(ctx, b.id)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.history, b.saved = stored, stored
	return err
}

// saveHistory stores the partition's history if it has changed.
func (b *buffer) saveHistory(parent context.Context) error {
	h, due := b.unsavedHistory()
	if !due {
		return nil
	}
	ctx, cancel := b.limit(parent, b.timeout)
	defer cancel()
	if err := b.histories.save(ctx, b.id, h); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.saved = h
	return nil
}

// fail pauses the partition because of cause, or lifts such a pause if cause is nil. It returns the
// previous cause.
func (b *buffer) fail(cause error) (previous error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, b.failure = b.failure, cause
	if cause != nil {
		b.setPaused(true)
	}
	b.resumeIfDrained()
	return previous
}

func (b *buffer) setCondition(stopped, stalled error, offset int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped, b.stalled, b.conditionAt = stopped, stalled, offset
}

// release marks the partition as no longer assigned, and removes its bytes from the node's memory
// accounting. The partition is not paused, resumed or selected for a commit afterwards.
func (b *buffer) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.charge(-b.bytes)
		b.partitions.Add(-1)
	}
	b.ended = true
}

// toCommit returns the partition's progress, and reports whether that progress still has to be
// committed.
func (b *buffer) toCommit() (Progress, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.progress, b.uncommitted && !b.ended
}

func (b *buffer) markCommitted(p Progress) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.uncommitted = b.begun && b.progress != p
}

// PartitionStats describes a partition that is assigned to this node.
type PartitionStats struct {
	// Partition identifies the partition that these statistics describe.
	Partition Partition
	// Lag is the number of offsets from the oldest unfinished record to the end of the partition.
	Lag int64
	// Buffered is the number of the partition's records that this node holds in memory.
	Buffered int
	// Stopped is the reason why the partition has stopped and needs an operator, or nil if it is
	// running. It is a [Rejection] or an error from the source.
	Stopped error
	// Stalled is set if the same record has been the partition's oldest unfinished one for 30 s. It
	// describes what that record is waiting for. It is also set while the partition can't begin because
	// its history can't be read or stored.
	Stalled error
	// Skippable reports whether a specific record has stopped or stalled the partition, so that
	// [Feed.Skip] applies.
	Skippable bool
	// Offset is the offset of the record that has stopped or stalled the partition, to pass to
	// [Feed.Skip]. It is valid only if Skippable is true.
	Offset int64
}

func (b *buffer) stats() PartitionStats {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := PartitionStats{Partition: b.id, Buffered: b.records, Stopped: b.stopped, Stalled: b.stalled}
	if (b.stopped != nil || b.stalled != nil) && b.conditionAt >= 0 {
		s.Skippable, s.Offset = true, b.conditionAt
	}
	if s.Stopped == nil {
		s.Stopped = b.failure
	}
	switch {
	case b.begun:
		s.Lag = max(0, b.end-b.done.Offset-1)
	case b.fetched:
		s.Lag = max(0, b.end-b.first)
	}
	return s
}
