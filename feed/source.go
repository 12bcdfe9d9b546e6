package feed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Source connects a feed to a broker, as one member of a consumer group. The broker divides the
// partitions among the members, and stores the group's progress. Module kafka provides a Source for
// Kafka, and package feedtest has conformance tests for other implementations. No methods will ever
// be added to this interface.
type Source interface {
	// Run joins the consumer group, and passes assignments and records to sink until ctx is done.
	// It then leaves the group and returns nil. Run must retry temporary failures itself, and
	// report them with [Sink.Report]. If it returns an error, its partitions count as lost, and the
	// feed calls it again after a backoff. Calls never overlap. The source must not use sink after
	// Run has returned.
	Run(ctx context.Context, sink Sink) error
	// Commit stores progress at the broker, so that the next owner of each partition starts after
	// the given offset. It returns when the broker has acknowledged all offsets, or ctx is done.
	// Calls of Commit never overlap each other, but they are concurrent with Run, even while Run is
	// blocked in [Sink.Revoke].
	Commit(ctx context.Context, progress []Progress) error
	// SetPaused pauses or resumes reading the assigned partition p, without losing records. The
	// source may deliver one more fetch after a pause. If the partition is assigned anew, it starts
	// unpaused. SetPaused must neither block nor call the sink, because it may be called from
	// within a method of the sink.
	SetPaused(p Partition, paused bool)
}

// Sink is the interface through which a [Source] passes assignments and records to the feed. Its
// methods are safe for concurrent use, but calls that concern the same partition must not overlap,
// except for fetches without records. Only Troupe implements Sink, and may add methods to it.
type Sink interface {
	// System returns the node's actor system. To run in the simulator, a source must use that
	// system's clock and executor.
	System() *actor.System
	// Assign reports that the broker has assigned partitions to this member. The source must read
	// them from their committed offsets.
	Assign(partitions ...Partition)
	// Begin reports the offset at which the source begins to read a partition. Call it between Assign
	// and the partition's first records. isDefault specifies that the consumer group has no committed
	// progress in the partition, so that a rule such as "the oldest record" has chosen the offset. If
	// the feed has read the partition before, and offset lies beyond the place that it had reached, the
	// feed then stops the partition until [Feed.Resume].
	//
	// The call is optional. Without it, the feed uses the first record and [Fetch].Unread instead, and
	// so can't notice a loss in a partition from which it has never received a record.
	Begin(p Partition, offset int64, isDefault bool)
	// Deliver passes the next records of an assigned partition to the feed. If the feed's buffer is
	// full, Deliver blocks for up to 100 ms, and pauses the partition if the buffer is still full.
	// The feed retains the records, so the source must not reuse their memory.
	Deliver(f Fetch)
	// Revoke reports that partitions are about to be assigned to another member. It blocks while
	// the feed finishes their records and commits, for at most [Config].DrainTimeout plus
	// [Config].Timeout.
	Revoke(partitions ...Partition)
	// Lose reports that partitions may already belong to other members. The feed drops them at
	// once, and commits nothing more for them.
	Lose(partitions ...Partition)
	// Fail stops a partition that can't be read without an operator's decision, for example because
	// unread records were deleted. The feed pauses the partition until [Feed.Resume].
	Fail(p Partition, cause error)
	// Report informs the feed of the broker's health. Pass the error while the broker can't be
	// used. Pass nil once Run has connected to the broker, and again after each outage.
	Report(err error)

	sealed()
}

// Partition identifies an ordered log of records.
type Partition struct {
	// Topic is the name of the topic.
	Topic string
	// Number is the number of the partition in its topic.
	Number int32
}

// String returns the topic and the number, such as payments/3.
func (p Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Number) }

func comparePartitions(a, b Partition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// Record is an entry of a partition.
type Record struct {
	// Partition is the partition that the record was read from.
	Partition Partition
	// Offset is the record's place in the partition. Offsets grow, and may have gaps.
	Offset int64
	// Epoch distinguishes records that have the same offset. It never decreases within a partition,
	// and must increase whenever the broker may reuse offsets, for example after losing a leader's
	// last records. For Kafka, it is the leader epoch. It is 0 for a broker that never reuses
	// offsets.
	Epoch int32
	// Control marks an entry that occupies an offset but carries no data, such as a transaction
	// marker. It is committed, but not decoded.
	Control bool
	// Key is the record's key; nil if it has none.
	Key []byte
	// Value is the record's content. It is nil in a record that marks its key as deleted (a Kafka
	// tombstone).
	Value []byte
	// Headers are the record's headers. The trace context in the headers traceparent and tracestate
	// is passed on to the entity.
	Headers []Header
	// Time is the record's timestamp.
	Time time.Time
}

// Header is a header of a record.
type Header struct {
	// Key is the header's name.
	Key string
	// Value is the header's content.
	Value []byte
}

// Header returns the value of the last header with the key, or nil.
func (r *Record) Header(key string) []byte {
	for _, header := range slices.Backward(r.Headers) {
		if header.Key == key {
			return header.Value
		}
	}
	return nil
}

// size estimates the bytes of memory that r uses.
func (r *Record) size() int {
	n := 128 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += 40 + len(h.Key) + len(h.Value)
	}
	return n
}

// Fetch is a batch of consecutive records that a [Source] has read from one partition.
type Fetch struct {
	// Partition is the partition that the records were read from.
	Partition Partition
	// TopicID distinguishes the topic from a deleted topic that had the same name and used the same
	// offsets. All members of the group must report the same value. It is empty if the broker has
	// no such id.
	TopicID string
	// Records are in the order of their offsets. A fetch without records only updates End.
	Records []Record
	// End is the offset that follows the partition's last readable record, or 0 if that is unknown.
	// The lag is computed from End, so keep reporting it while the partition is paused.
	End int64
	// Unread indicates that the consumer group had no committed offset for the partition when this
	// assignment began. If the feed has read the partition before, either the group has lost its
	// offset, or the topic was recreated. Where TopicID doesn't reveal which, the feed stops the
	// partition rather than skip a record or apply it twice.
	Unread bool
}

// Progress is a position to commit. It identifies a record that is finished, along with all earlier
// records of its partition.
type Progress struct {
	// Partition is the partition whose progress is committed.
	Partition Partition
	// TopicID is the [Fetch].TopicID with which the last finished record was delivered.
	TopicID string
	// Offset is the offset of the last finished record. Reading continues after it.
	Offset int64
	// Epoch is the [Record].Epoch of the last finished record.
	Epoch int32
}
