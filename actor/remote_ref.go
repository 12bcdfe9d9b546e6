package actor

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// remoteTarget is an actor, or an ask, on another node.
type remoteTarget struct {
	process
	loc  Location
	link remoteLink
	ask  *remoteAsk // state of the remote ask; nil if the target is an actor
}

// remoteAsk is an ask on another node. Its deadline arrives with the request.
type remoteAsk struct {
	target remoteTarget
	// deadlineTaken is set by the one goroutine that may write the ask's deadline. That goroutine
	// then sets the second flag, limited, to show that the deadline can be read.
	deadlineTaken, limited atomic.Bool
	askScope
}

// known returns the state of the remote ask, or nil if this node hasn't received the ask's
// deadline. a may be nil.
func (a *remoteAsk) known() *askScope {
	if a == nil || !a.limited.Load() {
		return nil
	}
	return &a.askScope
}

func newRemoteTarget(s *System, loc *Location, link remoteLink) *remoteTarget {
	var t *remoteTarget
	if wire.IsAskPath(loc.Path) {
		a := &remoteAsk{}
		t, a.target.ask = &a.target, a
	} else {
		t = &remoteTarget{}
	}
	t.process, t.loc, t.link = process{sys: s, t: t}, *loc, link
	return t
}

func (t *remoteTarget) deliver(env envelope) error {
	t.answer(env.msg)
	_, err := t.send(t.outgoing(env), env.from, false)
	return err
}

// outgoing returns env's message in the form in which it is sent to the other node. An answer is
// prepared by outgoingAnswer. For a message with a trace, Tracer.Send may replace the trace.
func (t *remoteTarget) outgoing(env envelope) any {
	if t.ask != nil {
		return t.ask.askRecord.outgoingAnswer(env.msg)
	}
	if t.sys.tracer == nil {
		return env.msg
	}
	m, ok := env.msg.(*traced)
	if !ok || m.Trace == "" {
		return env.msg
	}
	if env.from != nil {
		if _, asks := env.from.t.(*reply); asks {
			return m
		}
	}
	var next Trace
	t.sys.contain("Tracer.Send", func() { next = t.sys.tracer.Send(Trace(m.Trace), PID{p: &t.process}) })
	if next != "" {
		return WithTrace(m, next)
	}
	return m
}

// answer records that msg is about to be sent as the answer, if t is a remote ask. It does nothing
// for an actor.
func (t *remoteTarget) answer(msg any) {
	if t.ask != nil {
		t.ask.noteAnswer(t.sys, msg)
		t.ask.askRecord.note(asks.Answer)
		t.sys.remoteRefs.stripeOf(&t.loc).answered(&t.loc)
	}
}

func (t *remoteTarget) signal(s signal) {
	var kind byte
	key := nodeKey{t.loc.Addr, t.loc.UID}
	switch s.kind {
	case signalWatch:
		kind = wire.SystemWatch
		t.sys.remoteWatches.add(true, key, pair{watcher: s.from, watched: &t.process})
	case signalUnwatch:
		kind = wire.SystemUnwatch
		t.sys.remoteWatches.remove(true, key, pair{watcher: s.from, watched: &t.process})
	case signalTerminated:
		kind = wire.SystemTerminated
		t.sys.remoteWatches.remove(false, key, pair{watcher: &t.process, watched: s.from})
	case signalStop:
		kind = wire.SystemStop
	default:
		return
	}
	t.link.SendSystem(kind, PID{p: s.from})
}

func (t *remoteTarget) location() Location { return t.loc }

// deliverSystem delivers a watch, unwatch, termination or stop message from another node to its
// local receiver, and updates the table of watches across nodes.
func (s *System) deliverSystem(kind byte, to, from *process) {
	if to == nil || from == nil {
		return
	}
	there := from.t.location()
	key := nodeKey{there.Addr, there.UID}
	switch kind {
	case wire.SystemWatch:
		s.remoteWatches.add(false, key, pair{watcher: from, watched: to})
		to.t.signal(signal{kind: signalWatch, from: from, as: to})
	case wire.SystemUnwatch:
		s.remoteWatches.remove(false, key, pair{watcher: from, watched: to})
		to.t.signal(signal{kind: signalUnwatch, from: from, as: to})
	case wire.SystemTerminated:
		s.remoteWatches.remove(true, key, pair{watcher: to, watched: from})
		to.t.signal(signal{kind: signalTerminated, from: from})
	case wire.SystemStop:
		to.t.signal(signal{kind: signalStop, from: from})
	}
}

// remoteRefs interns the refs to actors and asks on other nodes, so that two refs to the same
// receiver compare equal. It holds the refs weakly, except for asks that haven't been answered.
type remoteRefs struct {
	actors processTable
	asks   [askStripes]askStripe
}

// stripeOf returns the separately locked part of the table of remote asks that is responsible for
// the ask at loc.
func (r *remoteRefs) stripeOf(loc *Location) *askStripe { return &r.asks[loc.ID%askStripes] }

func (r *remoteRefs) intern(loc *Location, make func() *process) *process {
	if wire.IsAskPath(loc.Path) {
		return r.stripeOf(loc).intern(loc, make)
	}
	return interned(&r.actors).GetOrMake(*loc, make)
}

// RefOf returns the ref for loc, which may be a local actor, an actor on another node, or a virtual
// ref. If loc.ID is 0, each message goes to whichever actor has the path when the message arrives.
// If loc is in this system and the actor doesn't exist, messages to the ref become dead letters.
func (s *System) RefOf(loc Location) PID {
	if loc == (Location{}) {
		return PID{}
	}
	wiring := concurrent.Load(&s.wire)
	switch {
	case loc.Addr == "" && loc.UID == 0 && loc.ID == 0:
		if pid, ok := s.resolve(loc.Path); ok {
			return pid
		}
	case loc.Addr == s.Addr() && (loc.UID == s.uid || loc.UID == 0):
	case loc.Addr != "" && wiring != nil:
		return PID{p: s.remoteRefs.intern(&loc, func() *process {
			return &newRemoteTarget(s, &loc, wiring.link(loc)).process
		})}
	case loc.Addr != "" && loc.Addr != s.Addr():
		return PID{p: s.unreachable(loc, fmt.Errorf("%w: %v is on another node; see remote.Start", ErrNoRemoting, loc))}
	default:
		return PID{p: s.dead(loc)}
	}
	if loc.ID != 0 {
		return PID{p: s.local(loc.Path, loc.ID)}
	}
	return PID{p: s.remoteRefs.intern(&loc, func() *process {
		t := &pathTarget{loc: loc}
		t.process = process{sys: s, t: t}
		return &t.process
	})}
}

// RefAt returns the ref to whichever actor has the path, such as "/user/shop", on the
// node at addr, a "host:port". An empty addr means this system. If the address is invalid
// ([ErrBadAddress]), the path is invalid ([ErrBadName]), or the system has no remoting
// ([ErrNoRemoting]), messages become dead letters, and [Ref.TryTell] and asks return that
// error.
func (s *System) RefAt(addr, path string) PID {
	err := checkPath(path)
	if addr == "" {
		addr = s.Addr()
	} else if addr != s.Addr() && err == nil {
		err = checkAddr(addr)
	}
	if err != nil {
		return PID{p: s.unreachable(Location{System: s.name, Addr: addr, Path: path}, err)}
	}
	return s.RefOf(Location{System: s.name, Addr: addr, Path: path, UID: s.uidFor(addr)})
}

// uidFor returns this system's UID if addr is its own address. Otherwise it returns 0, which means
// that the UID is unknown.
func (s *System) uidFor(addr string) uint64 {
	if addr == s.Addr() {
		return s.uid
	}
	return 0
}

func (s *System) dead(loc Location) *process {
	t := &deadTarget{loc: loc}
	t.process = process{sys: s, t: t}
	return &t.process
}

// unreachable returns a process that drops all messages because of err.
func (s *System) unreachable(loc Location, err error) *process {
	t := &deadTarget{loc: loc, err: err}
	t.process = process{sys: s, t: t}
	return &t.process
}

func (s *System) resolve(path string) (pid PID, ok bool) {
	s.resolversMu.Lock()
	var found func(string) (PID, bool)
	longest := -1
	for prefix, f := range s.resolvers { //det:ok the longest prefix is unique
		if len(prefix) > longest && strings.HasPrefix(path, prefix) {
			found, longest = f, len(prefix)
		}
	}
	s.resolversMu.Unlock()
	if found == nil {
		return PID{}, false
	}
	s.contain("the function of System.Resolve", func() { pid, ok = found(path) })
	return pid, ok
}

// local returns the actor of this system with the given path and id. An id of 0 matches whichever
// actor has the path. If there is no match, messages to the returned process become dead letters.
func (s *System) local(path string, id uint64) *process {
	if rest, ok := strings.CutPrefix(path, tempPrefix); ok {
		if n, err := strconv.ParseUint(strings.TrimPrefix(rest, lastingMark), 36, 64); err == nil {
			if p := s.temps.get(n); p != nil {
				return p
			}
		}
	} else if c := s.find(path); c != nil && (id == 0 || c.id == id) {
		return &c.process
	} else if pid, ok := s.resolve(path); c == nil && ok {
		return pid.p
	}
	return s.dead(Location{System: s.name, Addr: s.Addr(), UID: s.uid, Path: path, ID: id})
}

// find returns the cell at path by walking down the tree, or nil.
func (s *System) find(path string) *cell {
	c := s.root
	for rest := strings.TrimPrefix(path, "/"); rest != "" && c != nil; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		c = c.children().get(name)
	}
	return c
}

// AppendWire appends the wire form of the ref. Package [codec] calls it.
func (r Ref[M]) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return r.p.appendTo(b), nil
}

// appendTo appends the wire form of the ref to b. p may be nil.
func (p *process) appendTo(b []byte) []byte {
	untrack(p) // if p is an ask, anyone who decodes the ref can answer it
	return PID{p: p}.Location().Append(b)
}

// DecodeWire reads what AppendWire wrote, as a ref of the scope's system.
func (r *Ref[M]) DecodeWire(s codec.Scope, b []byte) error { return decodeWhole(&r.p, s, b) }

func decodeWhole(into **process, s codec.Scope, b []byte) error {
	in := wire.NewReader(b)
	*into = readRef(s, in).p
	return in.Done()
}

// Decode reads a ref that AppendWire appended to a larger message, as a ref of the
// scope's system, and returns the remaining bytes.
func (r *Ref[M]) Decode(s codec.Scope, b []byte) (rest []byte, err error) {
	return decodeFirst(&r.p, s, b)
}

func decodeFirst(into **process, s codec.Scope, b []byte) (rest []byte, err error) {
	in := wire.NewReader(b)
	*into = readRef(s, in).p
	return b[len(b)-in.Len():], in.Err()
}

func readRef(s codec.Scope, from *wire.Reader) PID {
	loc := readLocation(from)
	sys, ok := s.System.(interface{ RefOf(Location) PID })
	if loc == (Location{}) || from.Err() != nil {
		return PID{}
	}
	if !ok {
		from.Fail("%v %v", ErrNoSystem, loc)
		return PID{}
	}
	return withStandIn(sys.RefOf(loc))
}

// EncodeMsgpack writes the ref as bytes.
func (r Ref[M]) EncodeMsgpack(enc *msgpack.Encoder) error {
	return enc.EncodeBytes(r.p.appendTo(nil))
}

// Wide is called by package codec: in a field of type any a ref arrives as a PID.
func (r Ref[M]) Wide() any { return r.PID() }

// DecodeMsgpack reads what EncodeMsgpack wrote, as a ref of the system that
// decodes the message.
func (r *Ref[M]) DecodeMsgpack(dec *msgpack.Decoder) error { return decodeMsgpack(&r.p, dec) }

func decodeMsgpack(into **process, dec *msgpack.Decoder) error {
	// Check first: only package codec's decoders validate lengths before allocating.
	s, ok := codec.ScopeOfDecoder(dec)
	if !ok {
		return fmt.Errorf("decode ref: %w", ErrNoSystem)
	}
	b, err := dec.DecodeBytes()
	if err != nil {
		return err
	}
	return decodeWhole(into, s, b)
}

// ParseRef parses the text that [Ref.String] returns. The ref may be to an actor here, to
// one on another node, or virtual. The text doesn't contain the incarnation of a node, so
// the ref leads to whichever incarnation runs at the address. Invalid text is an error.
func (s *System) ParseRef(text string) (PID, error) {
	if text == (PID{}).String() {
		return PID{}, nil
	}
	rest, ours := strings.CutPrefix(text, "troupe://")
	slash := strings.IndexByte(rest, '/')
	if !ours || slash < 0 {
		return PID{}, fmt.Errorf("parse ref %.200q: it doesn't have the form troupe://system@host:port/path#id", text)
	}
	var loc Location
	var err error
	var hasAddr bool
	loc.System, loc.Addr, hasAddr = strings.Cut(rest[:slash], "@")
	path, id, hasID := strings.Cut(rest[slash:], "#")
	loc.Path = path
	if hasID {
		if loc.ID, err = strconv.ParseUint(id, 10, 64); err == nil && loc.ID == 0 {
			err = errors.New("the number of an actor must be above 0")
		}
	}
	if hasAddr {
		err = cmp.Or(err, checkAddr(loc.Addr))
	}
	if loc.System != "" {
		err = cmp.Or(err, checkSystemName(loc.System))
	}
	if err = cmp.Or(err, checkPath(loc.Path)); err != nil {
		return PID{}, fmt.Errorf("parse ref %.200q: %w; the form is troupe://system@host:port/path#id", text, err)
	}
	if !hasAddr && loc.System != "" && loc.System != s.name {
		if _, virtual := s.resolve(loc.Path); !virtual || loc.ID != 0 {
			return PID{}, fmt.Errorf("parse ref %.200q: %w: this system is %q, and the ref has no address; write troupe://system@host:port/path", text, ErrBadAddress, s.name)
		}
	}
	if loc.Addr == s.Addr() && (loc.Addr != "" || loc.ID != 0) {
		loc.UID = s.uid
	}
	return withStandIn(s.RefOf(loc)), nil
}
