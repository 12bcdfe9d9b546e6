package replicated

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/url"
	"strconv"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/replicas"
	"github.com/troupe-go/troupe/internal/storage/appends"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// A backlog is stored in several queues, each of which is a persistence id. The numbers of the
// queues are part of the stored format.
const (
	// newQueues is the number of queues for new records. A node moves to another one after a conflict,
	// so that many nodes can append at the same time.
	newQueues = 16
	// retryQueue is the number of the queue for entities that have failed to confirm. It keeps them
	// from delaying the others.
	retryQueue = newQueues
)

// route describes the replication of one entity type from one replica name to another.
type route struct {
	entities *replicas.EntityType
	from, to string
	journal  persistence.Journal
	request  func() any // returns the command that asks an entity for a confirmation
}

// backlogName returns the common prefix of the persistence ids of the route's queues. It includes the
// system's name, because a service must not take the records of another one in the same journal.
func (r route) backlogName(sys *actor.System) string {
	return journals.BacklogPrefix + sys.Name() + "/" + r.entities.Name + "/" + url.PathEscape(r.from) + "/" + url.PathEscape(r.to) + "/"
}

// record lists one entity in a backlog.
type record struct {
	entity   string
	failures uint64 // number of sweeps in which the entity has failed to confirm
}

func (r record) encode() []byte {
	return wire.AppendUvarint(wire.AppendString(nil, r.entity), r.failures)
}

func decodeRecord(payload []byte) (record, error) {
	r := wire.NewReader(payload)
	return record{r.String(), r.Uvarint()}, r.Err()
}

// backlog is the durable list of the entities that may have events which the receiving replica of a
// route lacks. All nodes of the zone share it through the journal. It is safe for concurrent use.
type backlog struct {
	route
	sys     *actor.System
	name    string
	batcher *appends.Batcher

	mu sync.Mutex
	// appended marks the queues to which this node has appended since the sweeper last looked.
	appended [retryQueue + 1]bool
	zone     replicas.Zone // nil if the reachability of the receiving replica is unknown

	// Only the method store uses these fields, and its calls don't overlap.
	random *rand.Rand
	queue  int
	last   uint64 // sequence number of the last record in queue; 0 if it has to be read
}

func newBacklog(sys *actor.System, name string, r route) *backlog {
	random := sys.Rand(name + strconv.FormatUint(sys.UID(), 10))
	b := &backlog{route: r, sys: sys, name: name, random: random, queue: random.IntN(newQueues)}
	b.batcher = appends.NewBatcher(sys, b.store)
	return b
}

func (b *backlog) queueID(queue int) string { return b.name + strconv.Itoa(queue) }

// noteRef learns the receiving replica's zone from the ref to any one of its entities.
func (b *backlog) noteRef(pid actor.PID) {
	if zone := replicas.ZoneOf(pid); zone != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.zone = zone
	}
}

// reachable reports whether the receiving replica may be reachable.
func (b *backlog) reachable() bool {
	b.mu.Lock()
	zone := b.zone
	b.mu.Unlock()
	return zone == nil || zone.ZoneReachable()
}

// add begins to store a record for the entity. Concurrent calls share one append.
func (b *backlog) add(entity string) *appends.Batch {
	return b.batcher.Add(record{entity: entity}.encode())
}

// store appends a batch of new records to this node's queue.
func (b *backlog) store(ctx context.Context, records [][]byte) (err error) {
	for len(records) > 0 {
		records, b.last, err = b.append(ctx, b.queue, b.last, records)
		if errors.Is(err, persistence.ErrConflict) && ctx.Err() == nil {
			b.queue = b.random.IntN(newQueues)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// append adds as many records to a queue as fit into one append, and returns the rest and the new last
// sequence number. last is the previous one, or 0 if it is unknown, as it is after an error.
// ErrConflict means that another node has appended first.
func (b *backlog) append(ctx context.Context, queue int, last uint64, records [][]byte) (rest [][]byte, _ uint64, err error) {
	id := b.queueID(queue)
	if last == 0 {
		if last, err = b.journal.HighestSeq(ctx, id); err != nil {
			return records, 0, err
		}
	}
	events, now := make([]persistence.Event, len(records)), b.sys.Clock().Now()
	for i, payload := range records {
		// The projections of every release skip events with this name.
		events[i] = persistence.Event{Seq: last + uint64(i) + 1, Name: journals.HandledName, Time: now, Payload: payload}
	}
	fitting := journals.FittingPrefix(b.journal, id, events)
	if err := b.journal.Append(ctx, id, actor.Epoch{}, fitting); err != nil {
		return records, 0, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.appended[queue] = true
	return records[len(fitting):], last + uint64(len(fitting)), nil
}

// takeAppended returns and clears the marks of the queues to which this node has appended.
func (b *backlog) takeAppended() (appended [retryQueue + 1]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	appended, b.appended = b.appended, appended
	return appended
}

// read returns the oldest records of a queue, at most limit.
func (b *backlog) read(queue, limit int) (events []persistence.Event, err error) {
	err = appends.Call(b.sys, func(ctx context.Context) error {
		for e, err := range b.journal.Replay(ctx, b.queueID(queue), 1, persistence.SeqMax) {
			if err != nil {
				return err
			}
			events = append(events, e)
			if len(events) == limit {
				break
			}
		}
		return nil
	})
	return events, err
}
