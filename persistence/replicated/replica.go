package replicated

import (
	"context"
	"fmt"
	"maps"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/initial"
)

// Behaviour is a replicated entity as two pure functions over states S, commands C and events
// E. It may also implement persistence.Initializer, persistence.Signaler and
// persistence.Tagger.
type Behaviour[S, C, E any] interface {
	// Decide returns the effect of a command, as in persistence.Behaviour.
	Decide(state S, command C) persistence.Effect[S, E]
	// Evolve returns the state after an event of this or another replica. Concurrent events
	// must lead to the same state in any order.
	Evolve(state S, event E, from Origin) S
}

// State is the state of a replica, as snapshots contain it.
type State[S any] struct {
	// Value is the state of the behaviour.
	Value S
	// Log is what the replica knows about events.
	Log Log
}

// Message is what replicas send each other. Its fields are for this package.
type Message struct {
	// From is the sender; empty for the timer of a replica.
	From string
	// Pull asks for the entries after Position in the receiver's journal that Seen doesn't
	// count. Otherwise the message has such entries of the sender's journal, up to Position.
	Pull     bool
	Position uint64
	Seen     Version
	Entries  []Entry
	// Answer says that this is the answer to a pull, and More that there are further entries.
	Answer, More bool
}

// replication marks commands that contain a Message.
func (m Message) replication() Message { return m }

// Limits of a message: entries, and bytes of payloads. A single event may exceed the latter.
const (
	entriesMax = 100
	bytesMax   = 256 << 10
)

// New returns the actor of a replica, for actor.SpawnTyped, a shard or a singleton. Call it in
// the factory, once for each start. Everything that persistence.New says applies.
func New[S, C, E any](b Behaviour[S, C, E], cfg Config[S, C]) actor.Receiver[C] {
	if err := cfg.Validate(); err != nil {
		return invalid[C]{err}
	}
	return persistence.New(&replica[S, C, E]{inner: b, cfg: cfg, read: map[string]uint64{}, asked: map[string]bool{}}, cfg.Store)
}

// invalid is an actor that can't start.
type invalid[C any] struct{ err error }

// PreStart stops the actor, because a retry can't fix a mistake in the program.
func (i invalid[C]) PreStart(ctx *actor.Context) error {
	ctx.Stop(ctx.Self())
	return i.err
}

// Receive is never called.
func (invalid[C]) Receive(*actor.Context, C) {}

// replica is the persistence.Behaviour around that of the user. It stores the events of all
// replicas in the order in which it learns of them.
type replica[S, C, E any] struct {
	persistence.Effects[State[S], Entry]
	inner Behaviour[S, C, E]
	cfg   Config[S, C]
	read  map[string]uint64 // like Log.Read, but also counts entries that were known already
	asked map[string]bool   // replicas that haven't answered a pull yet
}

// InitialState implements [persistence.Initializer].
func (r *replica[S, C, E]) InitialState() State[S] {
	return State[S]{Value: initial.State[S](r.inner)}
}

// Decide implements [persistence.Behaviour].
func (r *replica[S, C, E]) Decide(s State[S], command C) persistence.Effect[State[S], Entry] {
	if m, ok := any(command).(interface{ replication() Message }); ok {
		return r.replicate(s, m.replication())
	}
	decided, n := r.inner.Decide(s.Value, command), 0
	if decided.Deletes() {
		return persistence.Effects[State[S], Entry]{}.Refuse(fmt.Errorf("%w: a replica can't delete its events; others may need them", persistence.ErrInvalid))
	}
	effect := persistence.MapEffect(decided, func(s State[S]) S { return s.Value }, func(event E) Entry {
		n++
		e := s.Log.own(r.cfg.Replica, n-1, event)
		e.Tags = decided.Tags()
		return e
	})
	if n == 0 {
		return effect
	}
	return effect.Then(func(_ *actor.Context, s State[S]) { r.publish(s.Log, effect.Events()) })
}

// Evolve implements [persistence.Behaviour].
func (r *replica[S, C, E]) Evolve(s State[S], e Entry) State[S] {
	event, ok := e.Event.(E)
	if !ok {
		panic(fmt.Errorf("event of replica %q is a %T, which is no event of %T", e.Origin, e.Event, r.inner))
	}
	log, from := s.Log.add(e)
	return State[S]{Value: r.inner.Evolve(s.Value, event, from), Log: log}
}

// Tags implements [persistence.Tagger].
func (r *replica[S, C, E]) Tags(e Entry) []string {
	tagger, ok := r.inner.(persistence.Tagger[E])
	event, is := e.Event.(E)
	if !ok || !is {
		return e.Tags
	}
	return r.None().Tag(e.Tags...).Tag(tagger.Tags(event)...).Tags() // each once
}

// Signal implements [persistence.Signaler]. After a recovery the replica asks the others what
// it has missed.
func (r *replica[S, C, E]) Signal(ctx *actor.Context, s State[S], signal any) {
	if _, ok := signal.(persistence.RecoveryCompleted); ok {
		ctx.Every(r.cfg.pullEvery(), r.cfg.command(Message{}))
		r.pullAll(s.Log)
	}
	if b, ok := r.inner.(persistence.Signaler[S]); ok {
		b.Signal(ctx, s.Value, signal)
		return
	}
	switch signal.(type) {
	case persistence.RecoveryCompleted, persistence.SnapshotSaved, persistence.SnapshotFailed:
	default:
		ctx.Unhandled()
	}
}

// replicate handles a message of another replica, or of the timer.
func (r *replica[S, C, E]) replicate(s State[S], m Message) persistence.Effect[State[S], Entry] {
	switch {
	case m.From == "":
		return r.None().Then(func(_ *actor.Context, s State[S]) { r.pullAll(s.Log) })
	case m.Pull:
		return r.None().Then(func(ctx *actor.Context, _ State[S]) { r.answer(ctx, m) })
	}
	lacks, complete := s.Log.missing(m)
	return r.Persist(lacks...).Then(func(_ *actor.Context, s State[S]) {
		if m.Answer {
			delete(r.asked, m.From)
		}
		if complete {
			r.read[m.From] = max(r.read[m.From], m.Position)
		}
		if (m.More || !complete) && !r.asked[m.From] {
			r.pull(s.Log, m.From)
		}
	})
}

// send sends a message to another replica, if that is known.
func (r *replica[S, C, E]) send(to string, m Message) {
	m.From = r.cfg.Replica
	if ref := r.cfg.Ref(to); !ref.IsZero() {
		ref.Tell(r.cfg.command(m))
	}
}

func (r *replica[S, C, E]) pullAll(l Log) {
	for _, other := range r.cfg.Others {
		r.pull(l, other)
	}
}

// pull asks another replica for what its journal has beyond the known part.
func (r *replica[S, C, E]) pull(l Log, from string) {
	r.asked[from] = true
	r.send(from, Message{Pull: true, Position: max(l.Read[from], r.read[from]), Seen: maps.Clone(l.Seen)})
}

// publish sends new events to all others.
func (r *replica[S, C, E]) publish(l Log, entries []Entry) {
	for i := range entries {
		entries[i].From, entries[i].Position = r.cfg.Replica, l.Length-uint64(len(entries)-i-1)
	}
	for _, other := range r.cfg.Others {
		r.send(other, Message{Position: l.Length, Entries: entries})
	}
}

// answer sends another replica a part of this one's journal.
func (r *replica[S, C, E]) answer(ctx *actor.Context, pull Message) {
	sys := ctx.System()
	actor.Go(ctx, func(c context.Context) (Message, error) { return r.page(c, sys, pull) }, func(m Message, err error) {
		if err != nil { // the other one asks again
			ctx.Log().Warn().Str("id", r.cfg.Store.ID).Str("replica", pull.From).Err(err).Msg("events not sent to another replica")
			return
		}
		r.send(pull.From, m)
	})
}

func (r *replica[S, C, E]) page(ctx context.Context, sys *actor.System, pull Message) (m Message, err error) {
	bytes := 0
	m.Answer, m.Position = true, pull.Position
	for stored, err := range r.cfg.Store.Journal.Replay(ctx, r.cfg.Store.ID, pull.Position+1, persistence.SeqMax) {
		if err != nil {
			return m, err
		}
		if len(m.Entries) == entriesMax || bytes > bytesMax {
			m.More = true
			break
		}
		values, err := r.cfg.Store.Adapters.Decode(sys.Scope(), stored)
		if err != nil {
			return m, err
		}
		m.Position = stored.Seq
		if e, ok := values[0].(Entry); ok && !pull.Seen.has(e) {
			e.From, e.Position = r.cfg.Replica, stored.Seq
			m.Entries = append(m.Entries, e)
			bytes += len(stored.Payload)
		}
	}
	return m, nil
}
