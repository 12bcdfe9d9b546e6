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

// The commands of the actor that stores a queue, and its answers. Commands can be repeated.
type (
	load   struct{ actor.Returns[loaded] }
	loaded struct {
		last  uint64
		items []core.Item
	}
	write struct {
		actor.Returns[written]
		number uint64
		after  uint64 // the last ID in the store, as far as the producer knows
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

// storedQueue stores a queue as the sum of its changes.
type storedQueue struct {
	persistence.Effects[core.Backlog, core.Change]
	// conflict says that the journal has refused the last write, so nothing in it comes from that
	// write. It outlives restarts of the actor.
	conflict *atomic.Bool
}

func (storedQueue) InitialState() core.Backlog { return core.NewBacklog() }

func (q storedQueue) Decide(b core.Backlog, command any) persistence.Effect[core.Backlog, core.Change] {
	switch m := command.(type) {
	case load:
		return persistence.Reply(q.None(), m, loaded{b.Last, b.Items()})
	case write:
		// Messages after those that the producer knows of are its own only if they are exactly this
		// write, which was in doubt or is repeated.
		if b.Last > m.after && (q.conflict.Load() || !b.EndsWith(m.change.Sent)) {
			return persistence.Reply(q.None(), m, written{number: m.number, conflict: true})
		}
		effect := q.None()
		if news := b.News(m.change); !news.IsEmpty() {
			effect = q.Persist(news)
		}
		return persistence.Reply(effect.Then(func(*actor.Context, core.Backlog) { q.conflict.Store(false) }), m, written{number: m.number})
	}
	return q.Unhandled()
}

func (storedQueue) Evolve(b core.Backlog, c core.Change) core.Backlog { return b.Apply(c) }

const (
	snapshotEvery = 1000                       // changes
	messageMax    = persistence.PayloadMax / 2 // bytes of a message that is stored
	maxWrite      = persistence.PayloadMax / 4 // bytes from which a write takes no more messages
	maxConfirmed  = 10_000                     // confirmations in a write
	answerTicks   = 5                          // how long to wait for an answer before asking again
)

// queue is the stored queue of a controller, whose lock guards the fields. There is one
// write at a time; what happens meanwhile is stored with the next one.
type queue struct {
	cfg       Durable
	numbering *numbering
	last      uint64    // the ID of the last message in the store
	ref       actor.PID // of the storedQueue
	unstored  []*waiter // accepted and not stored yet, by ID
	confirmed []uint64  // confirmed, which isn't stored yet
	pending   any       // the command that has no answer yet
	number    uint64    // of the last write
	ticks     int       // ticks since the command was sent

	// failure is the last failure of its actor since an answer. It needs no lock.
	failure atomic.Pointer[error]
}

// explain adds the failure of the store, if there is one, to the error of a wait.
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

// next returns the next command, or nil if there is nothing to store or the last one has no
// answer yet.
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
		size += len(item.Msg.(core.Stored))
	}
	q.confirmed, q.pending, q.ticks = q.confirmed[n:], w, 0
	return w
}

// retry returns the command that has had no answer for too long, or nil.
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

// stored ends the write with the number, and returns the senders whose messages are stored.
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

// encode returns a message in the form in which it is stored.
func encode(sys *actor.System, msg any) (core.Stored, error) {
	body, err := sys.Registry().Append(sys.Scope(), nil, msg)
	if err == nil && len(body) > messageMax {
		err = fmt.Errorf("%w: a message of %d bytes; a durable producer takes %d at most", codec.ErrTooLarge, len(body), messageMax)
	}
	if err != nil {
		return nil, fmt.Errorf("the message can't be stored: %w", err)
	}
	return body, nil
}
