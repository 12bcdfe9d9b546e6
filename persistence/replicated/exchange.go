package replicated

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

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
	// Writers belongs to Seen, as in a [Log]. Pulls and answers have both.
	Writers map[string]uint64 `msgpack:",omitempty"`
	// Notifies promises that the sender keeps pulling until the receiver has its events, so the
	// receiver needn't poll.
	Notifies bool `msgpack:",omitempty"`
	// Diverged tells the receiver that it has given one number to two events. Writers may then have the
	// receiver's last writer in the history that is meant.
	Diverged bool `msgpack:",omitempty"`
	// Verbatim says that the sender of a pull reads [Entry.Encoded], so the answer needs no Entry.Event.
	Verbatim bool `msgpack:",omitempty"`
}

// replication marks commands that contain a Message.
func (m Message) replication() Message { return m }

// peer is what a replica has learned about another one since its start.
type peer struct {
	read     uint64  // like Log.Read, but also counts entries that were known already
	seen     Version // in its last pull or answer
	notifies bool
	asked    bool // it hasn't answered a pull yet
	caughtUp bool // all its events have arrived once
	reported bool // the log says that it has diverged
	position bool // read is set
}

// settled reports whether there is no reason to pull from the peer.
func (p *peer) settled(l Log) bool { return p.notifies && maps.Equal(p.seen, l.Seen) }

func (r *replica[S, C, E]) peer(name string) *peer {
	if r.peers[name] == nil {
		r.peers[name] = &peer{}
	}
	return r.peers[name]
}

// replicate handles a message of another replica, or of the timer.
func (r *replica[S, C, E]) replicate(s State[S], m Message) persistence.Effect[State[S], Entry] {
	self, forked := r.cfg.Replica, s.Log.forked(m)
	if meant := m.Writers[self]; m.Diverged && meant != 0 && meant != s.Log.Writers[self] {
		return r.None() // the report is older than a repair; otherwise the next pull causes another report
	}
	if m.Diverged || r.wrote && m.counts(self) > s.Log.Seen[self] {
		forked = self
	}
	switch {
	case r.diverged != nil: // its events must not spread
		return r.None()
	case m.From == "":
		return r.None().Then(func(ctx *actor.Context, s State[S]) { r.pullAll(ctx, s.Log) })
	case forked != "":
		return r.None().Then(func(ctx *actor.Context, _ State[S]) { r.diverge(ctx, forked, m) })
	}
	lacks, complete := s.Log.missing(m)
	return r.Persist(lacks...).Then(func(ctx *actor.Context, s State[S]) {
		if n := m.counts(self); n > r.made {
			if r.made <= s.Log.Seen[self] && (n > s.Log.Seen[self] || slices.ContainsFunc(lacks, func(e Entry) bool { return e.Origin == self })) {
				ctx.Log().Warn().Str("id", r.cfg.Store.ID).Str("replica", m.From).Msg("the journal has lost events of this replica; fetching them from another one")
			}
			r.made = n
		}
		if m.Pull {
			r.answer(ctx, s.Log, m)
		}
		r.received(s.Log, m, complete)
		r.schedule(ctx, s.Log)
		if r.stashed && !r.behind(s.Log) {
			r.stashed = false
			ctx.UnstashAll()
		}
	})
}

// received notes what a message says about its sender, and pulls if the sender has more.
func (r *replica[S, C, E]) received(l Log, m Message, complete bool) {
	p := r.peer(m.From)
	if m.Pull || m.Answer {
		p.seen, p.notifies = m.Seen, m.Notifies
	}
	if m.Answer {
		p.asked = false
	}
	switch {
	case m.Pull:
	case complete:
		p.read, p.position = m.Position, true
	case m.Answer: // the position was one in a journal that was restored since
		p.read, p.position = 0, true
	}
	more := m.More || !complete || m.Pull && !l.Seen.includes(m.Seen)
	p.caughtUp = p.caughtUp || (m.Pull || m.Answer) && !more
	if more && !p.asked {
		r.pull(l, m.From)
	}
}

const divergedHelp = "it has stored events after its journal was lost or restored, and they have the numbers of events that other replicas have; " +
	"stop it, delete its persistence id, start it with CatchUpFirst, and repeat its latest commands"

// diverge handles the discovery, in a message from a replica, that origin has given one number to two events.
func (r *replica[S, C, E]) diverge(ctx *actor.Context, origin string, m Message) {
	err := fmt.Errorf("%w: replica %q of %q: %s", ErrDiverged, origin, r.cfg.Store.ID, divergedHelp)
	if p := r.peer(origin); !p.reported {
		p.reported = true
		ctx.Log().Error().Str("id", r.cfg.Store.ID).Str("compared", m.From).Err(err).Msg("the replicas have different histories")
	}
	switch {
	case origin == r.cfg.Replica:
		r.diverged = err
		if r.stashed {
			r.stashed = false
			ctx.UnstashAll()
		}
	case origin == m.From:
		r.send(origin, Message{Diverged: true, Writers: map[string]uint64{origin: m.lastWriter(origin)}})
	case slices.Contains(r.cfg.Others, origin):
		r.send(origin, Message{Diverged: true})
	}
}

func (r *replica[S, C, E]) send(to string, m Message) {
	m.From = r.cfg.Replica
	if ref := r.cfg.Ref(to); !ref.IsZero() {
		ref.Tell(r.cfg.command(m))
	}
}

// summary returns a message that tells another replica what the log has.
func (r *replica[S, C, E]) summary(l Log, to string) Message {
	return Message{Seen: maps.Clone(l.Seen), Writers: maps.Clone(l.Writers), Notifies: slices.Contains(r.cfg.Others, to)}
}

type pullTimer struct{}

// schedule starts the timer, unless all replicas are known to have the same events.
func (r *replica[S, C, E]) schedule(ctx *actor.Context, l Log) {
	if !ctx.HasTimer(pullTimer{}) && slices.ContainsFunc(r.cfg.Others, func(other string) bool { return !r.peer(other).settled(l) }) {
		ctx.AfterKey(pullTimer{}, r.cfg.pullEvery(), r.cfg.command(Message{}))
	}
}

// pullAll pulls from the replicas that may have other events. Those that have fewer pull in return.
func (r *replica[S, C, E]) pullAll(ctx *actor.Context, l Log) {
	for _, other := range r.cfg.Others {
		if !r.peer(other).settled(l) {
			r.pull(l, other)
		}
	}
	ctx.CancelKey(pullTimer{})
	r.schedule(ctx, l)
}

// pull asks another replica for what its journal has beyond the known part.
func (r *replica[S, C, E]) pull(l Log, from string) {
	p, m := r.peer(from), r.summary(l, from)
	p.asked, m.Pull, m.Verbatim, m.Position = true, true, true, l.Read[from]
	if p.position {
		m.Position = p.read
	}
	r.send(from, m)
}

// publish sends new events to all others. They pull those that don't fit into the message. Each event is in
// the message twice, because replicas of release 0.3 ignore [Entry.Encoded].
func (r *replica[S, C, E]) publish(s codec.Scope, l Log, entries []Entry) {
	var page []Entry
	bytes := 0
	for i, e := range entries[:min(len(entries), maxEntries)] {
		_, payload, err := s.Registry.Encode(s, nil, e)
		bytes += 2 * len(payload)
		if err != nil || bytes > bytesMax {
			break
		}
		e.From, e.Position, e.Encoded = r.cfg.Replica, l.Length-uint64(len(entries)-i-1), fields.Typed(payload, "Event")
		page = append(page, e)
	}
	for _, other := range r.cfg.Others {
		if len(page) == 0 {
			r.pull(l, other) // the other replica pulls in return
			continue
		}
		r.send(other, Message{Position: page[len(page)-1].Position, Entries: page, More: len(page) < len(entries)})
	}
}
