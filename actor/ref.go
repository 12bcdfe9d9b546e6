package actor

import (
	"context"
	"fmt"
	"reflect"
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

// process is the object to which all refs to the same receiver point. Two refs are equal if they
// point to the same process.
type process struct {
	sys *System
	t   target
}

// target is the receiver behind a ref, such as a local actor, an ask, an actor on another node, or
// the handler of a virtual ref.
type target interface {
	// deliver takes a user message. If it can't accept the message, it turns it into a
	// dead letter itself; the error is only for information.
	deliver(env envelope) error
	signal(s signal)
	location() Location
}

// Tell sends msg without a sender. The message is delivered at most once, after the messages that
// the same caller sent before. If it can't be delivered, it becomes a dead letter. Inside a handler,
// use the function [Tell] instead, which names the running actor as the sender.
//
// Tell returns at once, with two exceptions. If the connection to the actor's node is full, Tell
// waits as long as that node keeps accepting messages; this also applies to the refs of entities,
// singletons, routers and a client's actors. Tell also waits for a full [Mailbox] with BlockSender.
// TryTell doesn't wait for a connection.
func (r Ref[M]) Tell(msg M) {
	if r.p != nil {
		r.p.tellAnonymously(msg)
	}
}

// TellContext is like Tell, but attaches the [Trace] and the [Metadata] of ctx to the message. ctx
// may be a handler's [Context], the context of its work, or any other context. Its deadline and
// cancellation are ignored.
func (r Ref[M]) TellContext(ctx context.Context, msg M) { r.p.tellWith(ctx, msg) }

// TryTell is like [Ref.Tell], but returns an error if the message is refused at once:
// [ErrMailboxFull], [ErrStopped], [ErrNoRecipient] or [ErrBackpressure]. A nil error doesn't
// guarantee that the message will be handled.
func (r Ref[M]) TryTell(msg M) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	return r.p.tryTell(msg)
}

// TellFrom is like [Ref.TryTell], but names sender as the message's sender, so that replies go to
// it. If sender is nil, a nil pointer or the zero Ref, the message has no sender.
func (r Ref[M]) TellFrom(msg M, sender Addressable) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	return r.p.tellFrom(msg, sender)
}

// processOf returns the process that who refers to, or nil if who is nil, a nil pointer or the zero
// Ref.
func processOf(who Addressable) *process {
	if pid, ok := who.(PID); ok { // the most common case is inlined
		return pid.p
	}
	return processOfOther(who)
}

func processOfOther(who Addressable) *process {
	if who == nil || reflect.TypeOf(who).Kind() == reflect.Pointer && isNil(who) {
		return nil
	}
	return who.PID().p
}

// PID returns r as an untyped ref, which accepts any message.
func (r Ref[M]) PID() PID { return PID(r) }

// Narrow returns pid as a ref for messages of type M. It doesn't check that the actor
// takes them.
func Narrow[M any](pid PID) Ref[M] { return Ref[M](pid) }

// IsZero reports whether the ref is the zero Ref.
func (r Ref[M]) IsZero() bool { return r.p == nil }

// System returns the local system that created the ref, even if the actor is on another node. It
// returns nil for the zero Ref.
func (r Ref[M]) System() *System {
	if r.p == nil {
		return nil
	}
	return r.p.sys
}

// Location returns the actor's full address. It returns the zero Location for the zero Ref.
func (r Ref[M]) Location() Location { return r.p.locationOrZero() }

// Path returns the actor's path in its system. It is empty for the zero Ref.
func (r Ref[M]) Path() string { return r.Location().Path }

// Name returns the last element of the actor's path. It is empty for the zero Ref.
func (r Ref[M]) Name() string { return r.p.lastElement() }

// IsLocal reports whether the actor lives in the system that made the ref.
func (r Ref[M]) IsLocal() bool { return r.p.isLocal() }

// String returns the ref in the form troupe://system@host:port/path#id.
func (r Ref[M]) String() string { return r.p.text() }

// The methods of Ref are compiled again for each message type, so they delegate to the non-generic
// methods below. p may be nil in all of them.

//go:noinline
func (p *process) locationOrZero() Location {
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
	loc := p.t.location()
	// No node accepts such a path, so nothing parses this text. It must not flood errors and logs.
	if len(loc.Path) > maxSelection {
		return wire.Excerpt(loc.String())
	}
	return loc.String()
}

func compareProcesses(a, b *process) int { return a.t.location().compare(b.t.location()) }

// deadTarget stands for an actor that doesn't exist or can't be reached.
type deadTarget struct {
	process
	loc Location
	err error // why the actor is unreachable; nil if it doesn't exist
}

func (d *deadTarget) deliver(env envelope) error {
	if d.err != nil {
		d.sys.dropBecause(PID{p: &d.process}, env.msg, PID{p: env.from}, DropUnreachable, d.err)
		return d.err
	}
	if _, question := untraced(env.msg).(Identify); question {
		// A missing actor is a normal result for Identify, so log nothing.
		tellAsker(PID{p: env.from}, env.msg, &DeadLetterError{Reason: DropStopped})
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

// pathTarget is the target of a ref that names a local actor by path only. Each message goes to
// whichever actor has that path when the message is sent.
type pathTarget struct {
	process
	loc    Location
	latest atomic.Pointer[cell] // actor found by the last lookup of the path, or nil
	// virtual caches the virtual ref at the path, if there is one. Its handler never changes, so
	// one lookup is enough.
	virtual atomic.Pointer[virtualTarget]
}

// find returns the target that currently has the path.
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
