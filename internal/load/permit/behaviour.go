package permit

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/persistence"
)

// Behaviour is the behaviour of a limit's entity. Unlike a typical behaviour, it reads the clock and
// keeps a timer, so each incarnation of the entity needs its own; see [Limit.NewBehaviour].
type Behaviour struct {
	persistence.Effects[*Queue, Event]
	limit   *Limit
	timer   time.Time // when the timer ticks next; zero if it isn't set
	unsaved int       // the number of events since the latest snapshot
}

type effect = persistence.Effect[*Queue, Event]

const (
	// retryAfter is the pause before the timer ticks again if a write was refused.
	retryAfter = time.Second
	// snapshotAfterMin is the least number of events between two snapshots.
	snapshotAfterMin = 1000
)

// InitialState implements [persistence.Initializer].
func (*Behaviour) InitialState() *Queue { return new(Queue) }

// Evolve implements [persistence.Behaviour].
func (*Behaviour) Evolve(q *Queue, e Event) *Queue {
	q.apply(e)
	return q
}

// Decide implements [persistence.Behaviour].
func (b *Behaviour) Decide(q *Queue, command Command) effect {
	now := b.limit.sys.Clock().Now()
	switch c := command.(type) {
	case Request:
		return b.Persist(Event{Kind: requested, At: now, Ticket: c.Ticket, Key: c.Key, First: c.First}).Then(b.update)
	case Started:
		return b.Persist(Event{Kind: started, At: now, Ticket: c.Ticket}).Then(b.update)
	case Release:
		return b.Persist(Event{Kind: released, At: now, Ticket: c.Ticket}).Then(b.update)
	case serve:
		return b.serve(q, now).Then(b.served)
	case getStatus:
		return persistence.Reply(b.None(), c, b.limit.usage(q).at(now))
	}
	return b.Unhandled()
}

// serve stores the rules of the running program if they are new, and otherwise sends the grants
// that are due.
func (b *Behaviour) serve(q *Queue, now time.Time) effect {
	if rules := b.limit.rules; q.rules != rules {
		return b.Persist(Event{Kind: configured, At: now, Rules: &rules})
	}
	var events []Event
	var grants []persistence.Message
	for _, t := range q.due(now) {
		events = append(events, Event{Kind: granted, At: now, Ticket: t})
		grants = append(grants, persistence.Message{Type: t.Type, ID: t.ID, Command: Grant{b.limit.name, t.Number}, Refused: Release{t}})
	}
	return b.Persist(events...).Send(grants...)
}

func (b *Behaviour) served(ctx *actor.Context, q *Queue) {
	ctx.CancelKey(serve{})
	b.timer = time.Time{}
	b.update(ctx, q)
}

// update publishes the limit's use, and sets the timer for its next work. It never postpones the
// timer, or a steady flow of messages could keep the limit from serving.
func (b *Behaviour) update(ctx *actor.Context, q *Queue) {
	b.limit.hosted.Store(b.limit.usage(q))
	now := ctx.Now()
	at := q.nextDue(now)
	if q.rules != b.limit.rules {
		at = now
	}
	if at.IsZero() || !b.timer.IsZero() && !at.Before(b.timer) {
		return
	}
	b.timer = at
	ctx.Schedule(actor.Schedule{Key: serve{}, First: max(time.Nanosecond, at.Sub(now)), Every: retryAfter}, serve{})
}

// Signal implements [persistence.Signaler]. After a recovery, it resumes serving.
func (b *Behaviour) Signal(ctx *actor.Context, q *Queue, signal any) {
	recovered, ok := signal.(persistence.RecoveryCompleted)
	if !ok {
		return
	}
	b.unsaved = int(recovered.Seq - recovered.Snapshot)
	limit := b.limit
	access.Turn(ctx).Incarnation().OnEnd(func(bool, error) { limit.hosted.Store(nil) })
	b.served(ctx, q)
}

// SnapshotAfter implements [persistence.Snapshotter]. The interval grows with the queue, so that
// the cost of snapshots for each event stays constant.
func (b *Behaviour) SnapshotAfter(q *Queue, _ Event) bool {
	b.unsaved++
	if b.unsaved < max(snapshotAfterMin, len(q.entries)+len(q.starts)) {
		return false
	}
	b.unsaved = 0
	return true
}
