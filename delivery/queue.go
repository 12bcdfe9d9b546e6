package delivery

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/persistence"
)

// The commands for the actor that stores a durable queue, and its replies. The commands are
// idempotent, so they can be retried.
type (
	load   struct{ actor.Returns[loaded] }
	loaded struct {
		last  uint64
		items []core.Item
	}
	write struct {
		actor.Returns[written]
		number uint64
		after  uint64 // last stored message ID that the producer knows of
		change core.Change
	}
	written struct {
		number   uint64
		conflict bool // nothing was stored, because another producer has written to the queue
	}
)

var errConflict = fmt.Errorf("%w: another producer has stored messages under the same Durable.ID; "+
	"give each producer its own ID, or set Durable.Epoch so that a successor fences its predecessor", persistence.ErrConflict)

var errOtherKind = fmt.Errorf("%w: it has unconfirmed messages of the other kind of producer (NewProducer or NewEntityProducer), "+
	"which this one can't deliver; let a producer of that kind send them, or choose another Durable.ID", persistence.ErrInvalid)

// storedQueue is the event-sourced behaviour that stores a durable producer's queue. Each event is
// a batch of new messages and confirmations, and the state is the set of unconfirmed messages.
type storedQueue struct {
	persistence.Effects[core.Backlog, core.Change]
	// conflict is set if the journal refused the last write with ErrConflict. Any newer messages in
	// the journal are then another producer's, even if they look identical. The flag survives
	// restarts of the actor.
	conflict *atomic.Bool
}

func (storedQueue) InitialState() core.Backlog { return core.NewBacklog() }

func (q storedQueue) Decide(b core.Backlog, command any) persistence.Effect[core.Backlog, core.Change] {
	switch m := command.(type) {
	case load:
		return persistence.Reply(q.None(), m, loaded{b.Last, b.Items()})
	case write:
		// If the journal has messages that the producer doesn't know of, they must be exactly those
		// of this write, stored by an earlier attempt. Anything else was written by another
		// producer.
		if b.Last > m.after && (q.conflict.Load() || !b.EndsWith(m.change.Sent)) {
			return persistence.Reply(q.None(), m, written{number: m.number, conflict: true})
		}
		effect := q.None()
		if news := b.Unapplied(m.change); !news.IsEmpty() {
			effect = q.Persist(news)
		}
		return persistence.Reply(effect.Then(func(*actor.Context, core.Backlog) { q.conflict.Store(false) }), m, written{number: m.number})
	}
	return q.Unhandled()
}

func (storedQueue) Evolve(b core.Backlog, c core.Change) core.Backlog { return b.Apply(c) }

const (
	snapshotEvery = 1000                       // events between two snapshots of the queue
	messageMax    = persistence.PayloadMax / 2 // maximum encoded size of a stored message, in bytes
	maxWrite      = persistence.PayloadMax / 4 // size in bytes at which a batch for the store is full
	maxConfirmed  = 10_000                     // maximum number of confirmations in one write
	itemOverhead  = 16                         // bytes that a stored message needs at most for its ID and two lengths
	answerTicks   = 5                          // ticks before an unanswered command is sent again
)

// queue is a controller's side of its durable queue. It has one write in progress at a time, and
// batches the messages and confirmations that arrive meanwhile into the next write. It is guarded
// by controller.mu.
type queue struct {
	cfg       Durable
	numbering *numbering
	last      uint64    // the ID of the last message in the store
	ref       actor.PID // child actor that runs the storedQueue
	unstored  []*waiter // senders of accepted but unstored messages, in ID order
	confirmed []uint64  // IDs whose confirmation hasn't been written yet
	pending   any       // load or write command that awaits its reply, or nil
	number    uint64    // sequence number of the latest write command
	ticks     int       // ticks since the pending command was last sent

	// failure is the latest failure of the actor that stores the queue. It is reset to nil when
	// that actor replies, and may be accessed without the lock.
	failure atomic.Pointer[error]
}

// explain returns err with the store's current failure appended, if there is one. q may be nil.
func (q *queue) explain(err error) error {
	if q == nil {
		return err
	}
	if failure := q.failure.Load(); failure != nil && !errors.Is(err, *failure) {
		return fmt.Errorf("%w; the store of queue %q fails: %w", err, q.cfg.ID, *failure)
	}
	return err
}

func (q *queue) spawn(ctx *actor.Context) (err error) {
	cfg := persistence.Config[core.Backlog]{
		ID: q.cfg.ID, Journal: q.cfg.Store, Snapshots: q.cfg.Store, Epoch: q.cfg.Epoch, SnapshotEvery: snapshotEvery, DeleteEvents: true,
	}
	behaviour := storedQueue{conflict: &atomic.Bool{}}
	supervise := actor.Supervise{Backoff: actor.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second}, Decide: func(err error) actor.Directive {
		q.failure.Store(&err)
		if errors.Is(err, persistence.ErrConflict) {
			behaviour.conflict.Store(true)
		}
		return actor.Restart
	}}
	ref, err := actor.SpawnTyped(ctx, "queue", func() actor.Receiver[any] { return persistence.New(behaviour, cfg) }, supervise)
	if err != nil {
		return err
	}
	ctx.Watch(ref)
	q.ref, q.pending = ref.PID(), load{}
	ctx.Tell(q.ref, q.pending)
	return nil
}

func (q *queue) idle() bool {
	return q == nil || q.pending == nil && len(q.unstored)+len(q.confirmed) == 0
}

// next builds the next write command from the unstored messages and confirmations. It returns nil
// if there is nothing to store, or if the previous command hasn't been answered.
func (q *queue) next() any {
	if q == nil || q.pending != nil || q.idle() {
		return nil
	}
	q.number++
	n := min(len(q.confirmed), maxConfirmed)
	w := write{number: q.number, after: q.last, change: core.Change{Confirmed: q.confirmed[:n:n]}}
	for size, at := 0, 0; at < len(q.unstored) && size < maxWrite; at++ {
		item := q.unstored[at].item
		w.change.Sent = append(w.change.Sent, item)
		size += len(item.Msg.(core.Stored)) + len(item.Entity) + itemOverhead
	}
	q.confirmed, q.pending, q.ticks = q.confirmed[n:], w, 0
	return w
}

// retry is called at each tick. It returns the pending command if its reply is overdue, and
// otherwise nil.
func (q *queue) retry() any {
	if q == nil || q.pending == nil {
		return nil
	}
	q.ticks++
	if q.ticks < answerTicks {
		return nil
	}
	q.ticks = 0
	return q.pending
}

// stored completes the pending write if it has the given number, and returns the senders whose
// messages it contained. It returns nil for a duplicate reply.
func (q *queue) stored(number uint64) (done []*waiter) {
	w, ok := q.pending.(write)
	if !ok || w.number != number {
		return nil
	}
	n := len(w.change.Sent)
	if n > 0 {
		q.last = w.change.Sent[n-1].ID
	}
	q.failure.Store(nil)
	done, q.unstored, q.pending = q.unstored[:n:n], q.unstored[n:], nil
	return done
}

// encodeForStore encodes msg for the durable queue. It fails if the result exceeds messageMax, or
// sendMax, the size of the largest message that this node can send to a remote consumer.
func encodeForStore(sys *actor.System, msg any, sendMax int) (core.Stored, error) {
	body, err := sys.Registry().Append(sys.Scope(), nil, msg)
	if limit := min(messageMax, sendMax); err == nil && len(body) > limit {
		err = fmt.Errorf("%w: a message of %d bytes; a durable producer takes %d at most", codec.ErrTooLarge, len(body), limit)
	}
	if err != nil {
		return nil, fmt.Errorf("the message can't be stored: %w", err)
	}
	return body, nil
}
