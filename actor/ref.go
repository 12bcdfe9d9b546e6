package actor

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/wire"
)

// Ref refers to an actor that takes messages of type M, on any node. It is one word long
// and comparable, can be a map key, and can be sent in messages to other nodes. The zero
// Ref refers to no actor. A Ref is safe for concurrent use.
type Ref[M any] struct{ p *process }

// PID refers to an actor that takes any message.
type PID = Ref[any]

// Addressable is implemented by every Ref, whatever its message type.
type Addressable interface{ PID() PID }

// process is what all refs to one actor share; its address is their identity.
type process struct {
	sys *System
	t   target
}

// target is where a ref leads: a cell, a reply, another node or a handler.
type target interface {
	// deliver takes a user message. If it can't accept the message, it turns it into a
	// dead letter itself; the error is only for information.
	deliver(env envelope) error
	signal(s signal)
	location() Location
}

// Tell sends msg without a sender. The message is delivered at most once, after those
// that the same sender sent before. If it can't be delivered, it becomes a dead letter.
// Tell returns at once, with two exceptions: if the connection to the actor's node is
// full, it waits as long as that node keeps accepting messages, also behind the ref of an
// entity, a singleton, a router or a client's actor; and it waits for a full
// [Mailbox] with BlockSender. TryTell doesn't wait for a connection.
func (r Ref[M]) Tell(msg M) {
	if r.p != nil {
		r.p.tellAnonymously(msg)
	}
}

// TellContext is Tell for a message that carries the [Trace] and the [Metadata] of ctx, which may be the [Context] of a
// handler, the context of its work, or any other context. The end of ctx has no effect.
func (r Ref[M]) TellContext(ctx context.Context, msg M) { r.p.tellWith(ctx, msg) }

// TryTell is Tell that returns an error if the message is refused at once:
// [ErrMailboxFull], [ErrStopped], [ErrNoRecipient] or [ErrBackpressure]. nil does not
// mean that the message will be handled.
func (r Ref[M]) TryTell(msg M) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	return r.p.tryTell(msg)
}

// TellFrom is TryTell with a sender, which receives the answer.
func (r Ref[M]) TellFrom(msg M, sender Addressable) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	return r.p.t.deliver(envelope{msg: msg, from: sender.PID().p})
}

// processOf returns the process that who refers to, or nil if there is none.
func processOf(who Addressable) *process {
	if who == nil {
		return nil
	}
	return who.PID().p
}

// PID returns the ref as one that takes any message.
func (r Ref[M]) PID() PID { return PID(r) }

// Narrow returns pid as a ref for messages of type M. It doesn't check that the actor
// takes them.
func Narrow[M any](pid PID) Ref[M] { return Ref[M](pid) }

// IsZero reports whether the ref is the zero Ref.
func (r Ref[M]) IsZero() bool { return r.p == nil }

// System returns the system that made the ref, also if the actor lives on another node. It returns nil
// for the zero Ref.
func (r Ref[M]) System() *System {
	if r.p == nil {
		return nil
	}
	return r.p.sys
}

// Location says where the actor lives. It is the zero Location for the zero Ref.
func (r Ref[M]) Location() Location { return r.p.whereabouts() }

// Path returns the actor's path in its system. It is empty for the zero Ref.
func (r Ref[M]) Path() string { return r.Location().Path }

// Name returns the last element of the actor's path. It is empty for the zero Ref.
func (r Ref[M]) Name() string { return r.p.lastElement() }

// IsLocal reports whether the actor lives in the system that made the ref.
func (r Ref[M]) IsLocal() bool { return r.p.isLocal() }

// String returns the ref in the form troupe://system@host:port/path#id.
func (r Ref[M]) String() string { return r.p.text() }

// The methods of Ref are compiled again for each type of messages, so their work is in the methods below. p may be nil.

//go:noinline
func (p *process) whereabouts() Location {
	if p == nil {
		return Location{}
	}
	return p.t.location()
}

func (p *process) lastElement() string {
	if p == nil {
		return ""
	}
	if c, ok := p.t.(*cell); ok {
		return c.label()
	}
	path := p.t.location().Path
	return path[strings.LastIndexByte(path, '/')+1:]
}

func (p *process) isLocal() bool {
	if p == nil {
		return false
	}
	_, remote := p.t.(*remoteTarget)
	return !remote
}

func (p *process) text() string {
	if p == nil {
		return "troupe:nobody"
	}
	return p.t.location().String()
}

func compareProcesses(a, b *process) int { return a.t.location().compare(b.t.location()) }

// deadTarget stands for an actor that doesn't exist or can't be reached.
type deadTarget struct {
	process
	loc Location
	err error // why it can't be reached; nil: it doesn't exist
}

func (d *deadTarget) deliver(env envelope) error {
	if d.err != nil {
		d.sys.dropBecause(PID{p: &d.process}, env.msg, PID{p: env.from}, DropUnreachable, d.err)
		return d.err
	}
	if _, question := untraced(env.msg).(Identify); question {
		tellAsker(PID{p: env.from}, env.msg, &DeadLetterError{Reason: DropStopped}) // nobody is there: that is the answer
		return ErrStopped
	}
	reason := DropStopped
	if d.loc.ID != 0 && wire.IsAskPath(d.loc.Path) { // an answer from another node to an ask that has ended
		reason = DropLateReply
	}
	d.sys.drop(PID{p: &d.process}, env.msg, PID{p: env.from}, reason)
	return ErrStopped
}

func (d *deadTarget) signal(s signal) { answerDead(s) }

func (d *deadTarget) location() Location { return d.loc }

// pathTarget leads to whichever actor of this system has a path at the moment of the
// send.
type pathTarget struct {
	process
	loc    Location
	latest atomic.Pointer[cell] // result of the last lookup; nil: no actor
	// virtual is the virtual ref at the path. It needs only one lookup, because it leads
	// to the same handler permanently.
	virtual atomic.Pointer[virtualTarget]
}

// find returns where the path leads now.
func (t *pathTarget) find() target {
	if v := t.virtual.Load(); v != nil {
		return v
	}
	to := t.sys.local(t.loc.Path, 0).t
	if v, ok := to.(*virtualTarget); ok {
		t.virtual.Store(v)
		return v
	}
	if c, _ := to.(*cell); t.latest.Load() != c {
		t.latest.Store(c)
	}
	return to
}

func (t *pathTarget) deliver(env envelope) error { return t.find().deliver(env) }

func (t *pathTarget) signal(s signal) { t.find().signal(s) }

func (t *pathTarget) location() Location { return t.loc }

// Resolve registers a function that resolves virtual refs from other nodes whose path
// begins with prefix. It fails if the prefix is taken.
func (s *System) Resolve(prefix string, ref func(path string) (PID, bool)) error {
	if ref == nil {
		return fmt.Errorf("resolve %q: the function is nil", prefix)
	}
	s.resolversMu.Lock()
	defer s.resolversMu.Unlock()
	if s.resolvers[prefix] != nil {
		return fmt.Errorf("resolve %q: %w", prefix, ErrNameTaken)
	}
	if s.resolvers == nil {
		s.resolvers = map[string]func(string) (PID, bool){}
	}
	s.resolvers[prefix] = ref
	return nil
}
