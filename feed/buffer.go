package feed

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/relay"
)

// roomWait is how long a source waits for room in a partition before the partition is paused. A pause makes
// most sources discard what they have fetched ahead, so a short wait is cheaper.
const roomWait = 100 * time.Millisecond

// counters are the totals of a feed on this node.
type counters struct{ confirmed, duplicates, skipped, deadLetters, retries atomic.Uint64 }

// shared is what all parts of a feed use.
type shared struct {
	settings
	sys      *actor.System
	counters counters

	account    *overload.Account
	queue      overload.Queue // the records of all partitions
	partitions atomic.Int64   // that are assigned
}

// bytesMax returns how many bytes a partition may hold now: its part of what the node has room for.
func (s *shared) bytesMax() int {
	return int(min(int64(s.bufferBytes), max(s.account.Allowance(&s.queue)/max(s.partitions.Load(), 1), 1)))
}

// buffer is the state of an assigned partition that the source, the partition's actor and the committer share:
// how full the partition is, and how far it has got.
type buffer struct {
	*shared
	id      Partition
	drained actor.Latch // the actor has stopped

	mu             sync.Mutex
	inbox          []any // for the actor
	awake          bool  // the actor has been told to look at the inbox
	records, bytes int
	room           *actor.Latch // the source waits for it
	paused         bool
	ended          bool // the source no longer has the partition
	first, end     int64
	fetched        bool // first is set
	progress       Progress
	done           relay.Position
	begun          bool // progress and done are set
	uncommitted    bool
	failure        error // see Sink.Fail
	stopped        error // the rejection that has stopped the partition
	stalled        error
	conditionAt    int64 // the offset of the record that has stopped or stalled the partition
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

// fill counts a fetch. If the buffer is full then, it returns a latch that opens when there is room.
func (b *buffer) fill(f Fetch) (room *actor.Latch) {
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
		b.room = &actor.Latch{}
	}
	return b.room
}

func (b *buffer) isFull() bool { return b.records >= b.bufferRecords || b.bytes >= b.bytesMax() }

// charge counts a change of the buffer's bytes in the node's account. The caller holds the lock.
func (b *buffer) charge(bytes int) {
	if !b.ended && b.account.Limit() > 0 {
		b.account.Force(&b.queue, int64(bytes))
	}
}

// pauseIfFull ends the source's wait for room.
func (b *buffer) pauseIfFull() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.room = nil
	if b.isFull() {
		b.setPaused(true)
	}
}

// setPaused tells the source under the lock, so that the calls stay in order and end with the assignment.
func (b *buffer) setPaused(paused bool) {
	if paused != b.paused && !b.ended {
		b.paused = paused
		defer contain.Panic(func(p *actor.PanicError) {
			b.failure = fmt.Errorf("partition %v: Source.SetPaused has panicked: %v", b.id, p.Value)
		})
		b.source.SetPaused(b.id, paused)
	}
}

func (b *buffer) resumeIfRoom() {
	if b.failure == nil && b.records <= b.bufferRecords/2 && b.bytes <= b.bytesMax()/2 {
		b.setPaused(false)
	}
}

// advance frees the room of records that are done.
func (b *buffer) advance(t trimmed, topicID string) {
	b.mu.Lock()
	if !b.begun || t.last.After(b.done) {
		b.done, b.begun, b.uncommitted = t.last, true, true
		b.progress = Progress{Partition: b.id, TopicID: topicID, Offset: t.last.Offset, Epoch: t.last.Epoch}
	}
	b.mu.Unlock()
	b.free(t.records, t.bytes)
}

func (b *buffer) free(records, bytes int) {
	b.mu.Lock()
	b.charge(-bytes)
	b.records, b.bytes = b.records-records, b.bytes-bytes
	b.resumeIfRoom()
	room, full := b.room, b.isFull()
	b.mu.Unlock()
	if room != nil && !full {
		room.Open()
	}
}

// forget drops the progress in a topic that was deleted.
func (b *buffer) forget(first int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.first, b.begun, b.uncommitted = first, false, false
}

// fail pauses the partition for a cause, or ends that pause. It returns the previous cause.
func (b *buffer) fail(cause error) (previous error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, b.failure = b.failure, cause
	if cause != nil {
		b.setPaused(true)
	}
	b.resumeIfRoom()
	return previous
}

func (b *buffer) setCondition(stopped, stalled error, offset int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped, b.stalled, b.conditionAt = stopped, stalled, offset
}

// release ends the calls to the source about the partition.
func (b *buffer) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.charge(-b.bytes)
		b.partitions.Add(-1)
	}
	b.ended = true
}

// toCommit returns the progress, and whether it is yet to be committed.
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
	// Partition is the partition described.
	Partition Partition
	// Lag is the distance from the oldest record that isn't done to the end of the partition, in offsets.
	Lag int64
	// Buffered is how many records this node holds.
	Buffered int
	// Stopped is why the partition waits for an operator; nil if it doesn't. It is a [Rejection], or the
	// source's error.
	Stopped error
	// Stalled says what the oldest record has waited for, if it has waited for 30 s.
	Stalled error
	// Skippable says that one record has stopped or stalled the partition.
	Skippable bool
	// Offset is the offset of that record, for [Feed.Skip].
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
