package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/wire"
)

var (
	// ErrSkip can be returned by [Config].Decode to ignore a record. The record is sent to no
	// entity, and is committed normally.
	ErrSkip = errors.New("skip the record")
	// ErrTemporary marks a failure that isn't the record's fault. If an error from [Config].Decode
	// or an entity's actor.Failure wraps it, the record is retried. Timeouts, dead letters, open
	// circuit breakers, network errors and store errors count as temporary without it.
	ErrTemporary = relay.ErrTemporary
	// ErrPermanent marks a failure as the record's fault, so that the record is rejected. It
	// applies even if the error also wraps a timeout or a network error, for example because the
	// record names an address that no longer exists. If an error wraps both ErrPermanent and
	// [ErrTemporary], it is temporary. projection.Permanent is equivalent to wrapping ErrPermanent,
	// and projection.Outage to wrapping ErrTemporary.
	ErrPermanent = errclass.ErrPermanent
)

// Rejection is a record that can't be decoded, has no valid entity id, is too large to be sent, was
// refused by its entity, or has made its entity fail [Config].PanicsMax times.
type Rejection struct {
	// Record is the rejected record.
	Record *Record
	// Cause is why the record was rejected.
	Cause error
}

// Error names the record and the cause.
func (r Rejection) Error() string {
	return fmt.Sprintf("topic %s, partition %d, offset %d: %v", r.Record.Partition.Topic, r.Record.Partition.Number, r.Record.Offset, r.Cause)
}

// Unwrap returns the cause.
func (r Rejection) Unwrap() error { return r.Cause }

// Config specifies where a feed reads records, and how it turns them into messages for entities.
// Name, Source and Decode are required.
type Config[M any] struct {
	// Name identifies the feed: 1 to 64 letters, digits, - and _, the same on all nodes. Entities
	// store their positions in the partitions under this name. If the consumer group is rewound,
	// they therefore skip the records that they have already handled. Under a new name, they would
	// handle every record again.
	Name string
	// Source reads the records from the broker. It must not be shared with another feed.
	Source Source
	// Decode converts a record into the message for its entity. An error or a panic rejects the
	// record, unless the error is [ErrSkip] or temporary; see [ErrTemporary]. Decode runs
	// concurrently for different partitions, so a slow call delays only its own partition. It must
	// not modify the record.
	Decode func(r *Record) (M, error)
	// EntityID returns the id of the entity that receives a record. Default: the record's key. It
	// must be a pure function of its arguments.
	EntityID func(r *Record, msg M) string
	// DeadLetter stores rejected records durably. It is retried until it returns nil, and only then
	// are the records committed. It runs concurrently for different partitions, and must return
	// when ctx is done. Default nil: a rejected record stops its partition.
	DeadLetter func(ctx context.Context, rejected []Rejection) error
	// Colocate moves shards to the nodes that read their records. Default: shards stay where they are.
	Colocate Colocation

	// BufferRecords is the number of buffered records at which a partition is paused. It counts all
	// records from the oldest unconfirmed one to the newest fetched one. Default 65,536. The last
	// fetch may exceed it. A higher value lets other entities continue for longer while one entity
	// is slow, but uses more memory.
	BufferRecords int
	// BufferBytes is the total size of buffered records at which a partition is paused. Default
	// 16 MiB.
	BufferBytes int
	// Parallelism is how many entities handle records of one partition at a time. Default 256.
	// Lower it to protect a store that the entities share.
	Parallelism int
	// Timeout is how long the feed waits for an entity to confirm a record, for a commit, or for
	// DeadLetter, before it retries. Default 10 s, at least 1 s. With a lower value, records that
	// were lost in a node's crash are resent sooner.
	Timeout time.Duration
	// Backoff is the delay before the next attempt after a temporary failure. Default 100 ms to 10 s.
	Backoff actor.Backoff
	// PanicsMax is how many times an entity may fail on one record before the record is rejected.
	// Default 10; negative means no limit, so the record holds up its partition until the entity is
	// fixed.
	//
	// Failures during the entity's start or recovery don't count, nor do failures with a temporary
	// error. An error that the application passes to actor.Context.Fail may be caused by an outage
	// rather than by the record. It therefore counts only if PanicsMax is set explicitly, if the
	// error wraps [ErrPermanent], or if another entity has confirmed a record since the previous
	// failure.
	PanicsMax int
	// CommitEvery is the time between commits. Default 1 s. With a higher value, more records are read
	// again after a crash.
	CommitEvery time.Duration
	// DrainTimeout is how long the feed keeps processing already fetched records when their
	// partition is revoked or the feed stops. Default 2 s. The partition's next owner reads the
	// unfinished records again. A higher value delays rebalances, and extends the shutdown phase
	// actor.PhaseServiceRequestsDone if that phase is too short.
	DrainTimeout time.Duration
	// LagMax is the lag of a partition, in records, above which the node reports a health problem.
	// Default 100,000; negative means never.
	LagMax int64
}

// Colocation moves shards to the node that reads their records, to save a network hop. It assumes
// that the records for shard s are in partition s % Partitions of Topic. If producers partition the
// records differently, the feed still works correctly, but the hop isn't saved.
type Colocation struct {
	// Topic is the topic whose partition assignment determines where the shards are moved.
	Topic string
	// Partitions is the topic's number of partitions. The number of shards must be a multiple of it.
	Partitions int
}

// settings holds the fields of a [Config] that don't depend on the message type, with defaults
// applied.
type settings struct {
	name                               string
	source                             Source
	deadLetter                         func(context.Context, []Rejection) error
	bufferRecords, bufferBytes         int
	parallelism, panicsMax             int
	panicsMaxSet                       bool
	timeout, commitEvery, drainTimeout time.Duration
	backoff                            actor.Backoff
	lagMax                             int64
}

func (c Config[M]) settings() settings {
	return settings{
		name: c.Name, source: c.Source, deadLetter: c.DeadLetter,
		bufferRecords: cmp.Or(c.BufferRecords, 1<<16), bufferBytes: cmp.Or(c.BufferBytes, 16<<20), parallelism: cmp.Or(c.Parallelism, 256),
		timeout: cmp.Or(c.Timeout, 10*time.Second), commitEvery: cmp.Or(c.CommitEvery, time.Second), drainTimeout: cmp.Or(c.DrainTimeout, 2*time.Second),
		backoff: cmp.Or(c.Backoff, actor.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}), lagMax: cmp.Or(c.LagMax, 100_000),
		panicsMax: cmp.Or(c.PanicsMax, 10), panicsMaxSet: c.PanicsMax != 0,
	}
}

// Validate reports which field is missing or out of range, and what it should be.
func (c Config[M]) Validate() error {
	const nameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	switch {
	case c.Name == "" || len(c.Name) > 64 || strings.Trim(c.Name, nameCharacters) != "":
		return fmt.Errorf("Config.Name is %s: want 1 to 64 letters, digits, - and _", wire.Excerpt(c.Name))
	case c.Source == nil:
		return errors.New("Config.Source is nil: pass a source, such as that of kafka.NewSource")
	case c.Decode == nil:
		return errors.New("Config.Decode is nil: pass the function that makes a message from a record")
	case min(c.BufferRecords, c.BufferBytes, c.Parallelism) < 0:
		return fmt.Errorf("Config.BufferRecords, BufferBytes and Parallelism are %d, %d and %d: none may be negative", c.BufferRecords, c.BufferBytes, c.Parallelism)
	case c.Timeout != 0 && c.Timeout < time.Second:
		return fmt.Errorf("Config.Timeout is %v: want at least 1s, or 0 for the default", c.Timeout)
	case c.CommitEvery != 0 && c.CommitEvery < time.Millisecond:
		return fmt.Errorf("Config.CommitEvery is %v: want at least 1ms, or 0 for the default", c.CommitEvery)
	case c.DrainTimeout < 0:
		return fmt.Errorf("Config.DrainTimeout is %v: it must not be negative", c.DrainTimeout)
	case c.Backoff != (actor.Backoff{}) && c.Backoff.Min <= 0:
		return fmt.Errorf("Config.Backoff.Min is %v: want a delay above 0", c.Backoff.Min)
	case c.Colocate != (Colocation{}) && (c.Colocate.Topic == "" || c.Colocate.Partitions <= 0):
		return fmt.Errorf("Config.Colocate is %+v: want a topic and its number of partitions", c.Colocate)
	}
	return c.Backoff.Validate("Config.Backoff")
}
