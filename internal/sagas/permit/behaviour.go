package permit

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Behaviour is the behaviour of a limit's entity. Unlike a typical behaviour, it reads the clock and
// keeps a timer, so each incarnation of the entity needs its own; see [Limit.NewBehaviour].
type Behaviour struct {
	persistence.Effects[*Queue, Event]
	limit   *Limit
	timer   time.Time // when the timer ticks next; zero if it isn't set
	unsaved int       // the number of events since the latest snapshot
	warned  []string  // saga types whose absence has already been logged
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

// Tags implements [persistence.Tagger]. The tag makes projections of all events omit the limit's
// events, which aren't the application's.
func (*Behaviour) Tags(Event) []string { return []string{journals.SystemTag} }

// AcceptsLaterState implements [journals.LaterStateAcceptor]. The functions that the behaviour passes to
// Then only publish the queue's use and set the timer, for which the newest state is the right one.
func (*Behaviour) AcceptsLaterState(journals.LaterState) {}

// Decide implements [persistence.Behaviour].
func (b *Behaviour) Decide(q *Queue, command Command) effect {
	now := b.limit.sys.Clock().Now()
	switch c := command.(type) {
	case Request:
		return b.Persist(Event{Kind: requested, At: now, Ticket: c.Ticket, Key: c.Key, First: c.First}).Then(b.update)
	case Started:
		return b.Persist(Event{Kind: started, At: now, Ticket: c.Ticket}).Then(b.update)
	case Release:
		return b.Persist(Event{Kind: released, At: now, Ticket: c.Ticket, Unused: c.Unused}).Then(b.update)
	case serve:
		return b.serve(q, now).Then(b.served)
	case getStatus:
		return persistence.Reply(b.None(), c, b.limit.usage(q).at(now))
	}
	return b.Unhandled()
}

// serve adapts the queue to the running program if necessary, and otherwise sends the grants that
// are due.
func (b *Behaviour) serve(q *Queue, now time.Time) effect {
	events := b.adaptations(q, now)
	if events != nil {
		return b.Persist(events...)
	}
	var grants []persistence.Message
	var missing string
	for _, t := range q.due(now) {
		// Such a ticket could keep its permit for ever, and block the sagas of all other types.
		if !b.limit.hasSagas(t.Type) {
			events, missing = append(events, Event{Kind: suspended, At: now, Ticket: t}), t.Type
			continue
		}
		events = append(events, Event{Kind: granted, At: now, Ticket: t})
		grants = append(grants, persistence.Message{Type: t.Type, ID: t.ID, Command: Grant{b.limit.name, t.Number}, Refused: Release{t, true}})
	}
	return b.Persist(events...).Send(grants...).Then(func(ctx *actor.Context, _ *Queue) { b.warnOfMissing(ctx, missing) })
}

// adaptations returns the events that store the running program's rules if they are new, and that
// restore the tickets of saga types which are back.
func (b *Behaviour) adaptations(q *Queue, now time.Time) (events []Event) {
	if q.rules != b.limit.rules {
		events = append(events, Event{Kind: configured, At: now, Rules: new(b.limit.rules)})
	}
	for _, sagaType := range q.suspendedTypes() {
		if b.limit.hasSagas(sagaType) {
			events = append(events, Event{Kind: restored, At: now, Ticket: Ticket{Type: sagaType}})
		}
	}
	return events
}

// warnOfMissing logs that the tickets of sagaType are suspended, once for each incarnation and type.
// It does nothing if sagaType is empty.
func (b *Behaviour) warnOfMissing(ctx *actor.Context, sagaType string) {
	if sagaType == "" || slices.Contains(b.warned, sagaType) {
		return
	}
	b.warned = append(b.warned, sagaType)
	ctx.Log().Warn().Str("limit", b.limit.name).Str("type", sagaType).
		Msg("sagas get no permits while their limit runs on a node without their type; start them on every node that has the limit's role")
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
	if b.adaptations(q, now) != nil {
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
