package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/relay"
)

var (
	// ErrSkip is what [Config].Decode returns for a record that concerns no entity. The record counts as done.
	ErrSkip = errors.New("skip the record")
	// ErrTemporary marks a failure that isn't the record's fault. Wrap it in an error of [Config].Decode or
	// in an entity's actor.Failure, and the record is tried again. Timeouts, dead letters, open circuit
	// breakers, network errors and errors of stores need no mark.
	ErrTemporary = relay.ErrTemporary
	// ErrPermanent marks a failure as the record's fault, even if it wraps a timeout or a network error, as that of a dead
	// address does. The record is rejected. An error that also wraps [ErrTemporary] is temporary. The marks
	// projection.Outage and projection.Permanent have the same effects as these two errors.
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

// Config says which records go to which entities. Name, Source and Decode are required.
type Config[M any] struct {
	// Name identifies the feed: 1 to 64 letters, digits, - and _, the same on all nodes. Entities store their
	// positions under the name. So after a rewind of the group they skip what they have handled, and under a
	// new name they handle every record again.
	Name string
	// Source reads the records. One feed has it to itself.
	Source Source
	// Decode makes the entity's message from a record. An error or a panic rejects the record, unless the
	// error is [ErrSkip] or temporary; see [ErrTemporary]. Decode runs concurrently for different partitions,
	// and delays only its own partition. It must not change the record.
	Decode func(r *Record) (M, error)
	// EntityID returns the id of a record's entity. Default: the record's key. It must be pure.
	EntityID func(r *Record, msg M) string
	// DeadLetter stores rejected records durably. It is repeated until it returns nil, and only then are the
	// records committed. It runs concurrently for different partitions, and must return when ctx ends. Default
	// nil: a rejected record stops its partition.
	DeadLetter func(ctx context.Context, rejected []Rejection) error
	// Colocate moves shards to the nodes that read their records. Default: shards stay where they are.
	Colocate Colocation

	// BufferRecords is how many records of a partition may lie between its oldest unconfirmed record and
	// its newest fetched record before the partition is paused. Default 65,536. The last fetch may exceed
	// it. A higher value lets other keys continue longer while an entity is slow, but takes more memory.
	BufferRecords int
	// BufferBytes is the same limit for the size of those records. Default 16 MiB.
	BufferBytes int
	// Parallelism is how many entities handle records of one partition at a time. Default 256. Lower it to
	// protect a store that the entities share.
	Parallelism int
	// Timeout is how long an entity may take for a record, and the broker for a commit or for dead
	// letters, before the attempt is repeated. Default 10 s, at least 1 s. With a lower value, records
	// that were lost with a node are sent again sooner.
	Timeout time.Duration
	// Backoff is the delay before the next attempt after a temporary failure. Default 100 ms to 10 s.
	Backoff actor.Backoff
	// PanicsMax is how often an entity may fail on one record before the record is rejected. Default 10; negative means no
	// limit, so the record holds up its partition until the entity is fixed. Failures of the entity's start or recovery, and
	// failures with a temporary error, don't count. An error of the application in actor.Context.Fail may be an outage, so it
	// counts only if PanicsMax is set, the error wraps [ErrPermanent], or another entity confirms a record meanwhile.
	PanicsMax int
	// CommitEvery is the time between commits. Default 1 s. With a higher value, more records are read
	// again after a crash.
	CommitEvery time.Duration
	// DrainTimeout is how long the fetched records of a partition may take to finish when the partition is
	// revoked or the feed stops. Default 2 s. The next owner reads the remaining records again. A higher
	// value delays rebalances, and extends actor.PhaseServiceRequestsDone if it doesn't fit into that phase.
	DrainTimeout time.Duration
	// LagMax is the lag of a partition, in records, above which the node's health reports it. Default
	// 100,000; negative means never.
	LagMax int64
}

// Colocation says that shard s has the entities of partition s modulo Partitions. The node that is assigned
// a partition of Topic moves those shards to itself. If producers partition differently, records take a
// network hop, and nothing else changes.
type Colocation struct {
	// Topic is the topic that the shards follow.
	Topic string
	// Partitions is the topic's number of partitions. The number of shards must be a multiple of it.
	Partitions int
}

// settings are the fields of a config that don't depend on the type of the messages, with their defaults.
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
		return fmt.Errorf("Config.Name is %q: want 1 to 64 letters, digits, - and _", c.Name)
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
