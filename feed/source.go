package feed

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Source is one member of a consumer group of a broker. The broker divides the partitions among the
// members, and stores the group's progress. Module kafka has a Source for Kafka; package feedtest
// tests other implementations. The interface never gains a method.
type Source interface {
	// Run joins the group, and passes assignments and records to sink until ctx ends. Then it leaves
	// the group and returns nil. It retries temporary failures itself, and names them with
	// [Sink.Report]. If it returns an error, its partitions count as lost, and it is called again after
	// a backoff. Calls never overlap, and sink isn't used after Run has returned.
	Run(ctx context.Context, sink Sink) error
	// Commit stores the progress, so that the next owner of each partition begins after it. It returns
	// when the broker has acknowledged all of it, or ctx has ended. Calls don't overlap each other,
	// but run beside Run, also while Run is in [Sink.Revoke].
	Commit(ctx context.Context, progress []Progress) error
	// SetPaused stops or continues the reading of an assigned partition, without losing records. One more
	// fetch may be delivered after a pause. A new assignment of the partition isn't paused. SetPaused
	// must neither block nor call the sink; it may be called from within a method of the sink.
	SetPaused(p Partition, paused bool)
}

// Sink is the feed as its [Source] sees it. Its methods are safe for concurrent use, but the calls
// about one partition must not overlap, except for fetches without records. Only Troupe implements Sink, which may gain methods.
type Sink interface {
	// System returns the node's system. A source that is to run in the simulator takes its clock and
	// its goroutines from there.
	System() *actor.System
	// Assign says that this member has got the partitions, and reads them from the committed progress.
	Assign(partitions ...Partition)
	// Deliver passes on the next records of an assigned partition. It blocks for at most 100 ms; if the
	// feed then has no room, it pauses the partition. The feed keeps the records: don't reuse their memory.
	Deliver(f Fetch)
	// Revoke says that the partitions are about to go to another member. It blocks, for at most
	// [Config].DrainTimeout and [Config].Timeout, while the feed finishes records and commits.
	Revoke(partitions ...Partition)
	// Lose says that other members may have the partitions already. Nothing more is committed for them.
	Lose(partitions ...Partition)
	// Fail stops a partition that can't be read without an operator's decision, for example because
	// unread records were deleted. The feed pauses the partition until [Feed.Resume].
	Fail(p Partition, cause error)
	// Report says why the broker can't be used at present. nil says that it works: report that once Run has
	// reached the broker, and after each outage.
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
	// Partition is where the record is from.
	Partition Partition
	// Offset is the record's place in the partition. Offsets grow, and may have gaps.
	Offset int64
	// Epoch never decreases within a partition, and grows whenever the broker may reuse offsets, as after
	// the loss of a leader's last records. It is Kafka's leader epoch. It is 0 for a broker that never
	// reuses offsets.
	Epoch int32
	// Control marks an entry that only takes an offset, such as the end of a transaction. It is
	// committed, but not decoded.
	Control bool
	// Key is the record's key; nil if it has none.
	Key []byte
	// Value is the record's content; nil in a tombstone.
	Value []byte
	// Headers are the record's headers. The trace in traceparent and tracestate continues in the entity.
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
	for i := len(r.Headers) - 1; i >= 0; i-- {
		if r.Headers[i].Key == key {
			return r.Headers[i].Value
		}
	}
	return nil
}

// size is about the memory that a record takes.
func (r *Record) size() int {
	n := 128 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += 40 + len(h.Key) + len(h.Value)
	}
	return n
}

// Fetch is the next records of a partition.
type Fetch struct {
	// Partition is where the records are from.
	Partition Partition
	// TopicID tells a topic from an earlier topic with its name, whose offsets were the same. It must be
	// equal for all members. It is empty if the broker has no such id.
	TopicID string
	// Records are in the order of their offsets. A fetch without records only updates End.
	Records []Record
	// End is the offset after the last record that the partition has for readers, or 0 if that is
	// unknown. The lag is computed from End, so keep reporting it while the partition is paused.
	End int64
	// Unread says that the group had no progress in the partition when this assignment began. It matters only without a
	// TopicID: if an entity has then handled a record's offset before, the topic may be new, and the partition stops.
	Unread bool
}

// Progress says that a record and all earlier records of its partition are done.
type Progress struct {
	// Partition is the record's partition.
	Partition Partition
	// TopicID is that of the record's [Fetch].
	TopicID string
	// Offset is the record's offset. Reading continues after it.
	Offset int64
	// Epoch is the record's epoch.
	Epoch int32
}
