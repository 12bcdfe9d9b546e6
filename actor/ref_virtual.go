package actor

import (
	"github.com/troupe-go/troupe/internal/base/contract"
	"github.com/troupe-go/troupe/internal/wire"
)

// The types of the contract that all virtual refs implement.
type (
	refContract    = contract.Ref[PID, Latch]
	refEnvelope    = contract.Envelope[PID]
	refTraits      = contract.Traits[PID]
	refExplanation = contract.Explanation[PID]
)

// Handler receives the messages that are sent to a ref made by [System.NewRef].
type Handler interface {
	// Deliver handles or forwards one message. It runs on the sender's goroutine, so it
	// must not block and must be safe for concurrent use. An error only informs the
	// sender; a message that isn't forwarded must be passed to [System.Drop]. A Handler gets no [Metadata].
	Deliver(msg any, from PID) error
}

// virtualTarget is the target of a virtual ref. There may be millions, so it keeps only the traits that each
// message needs.
type virtualTarget struct {
	process
	path     string // empty: the ref is asked
	handler  Handler
	ref      refContract          // one of Troupe's own, or the handlerAdapter of handler
	picker   contract.Picker[PID] // nil: none
	watches  *watches             // nil: the ref isn't watchable by itself
	isolated bool
}

func (t *virtualTarget) deliver(env envelope) error {
	notePassedOn(env.from)
	_, err := t.ref.Send(refEnvelope{Msg: env.msg, From: PID{p: env.from}})
	return err
}

// offer is deliver for a sender that serves other recipients too, such as a connection or a topic. A
// program's handler that panics or ends its goroutine loses only this message.
func (t *virtualTarget) offer(env envelope) error {
	notePassedOn(env.from)
	if t.picker != nil {
		msg, carried := wire.Split(env.msg)
		if picked, what, ok := t.picker.Pick(msg); ok && picked.p != nil {
			return offerTo(picked.p.t, envelope{msg: carried.On(what), from: env.from})
		}
	}
	e := refEnvelope{Msg: env.msg, From: PID{p: env.from}, AtOnce: true}
	if t.isolated && t.sys.own != nil { // other executors decide on which goroutine code runs
		return t.sendIsolated(e)
	}
	_, err := t.ref.Send(e)
	return err
}

func (t *virtualTarget) sendIsolated(e refEnvelope) (err error) {
	failure := isolated(func() { _, err = t.ref.Send(e) })
	if failure == nil {
		return err
	}
	t.sys.logCallback("Handler.Deliver", failure)
	t.sys.dropBecause(PID{p: &t.process}, e.Msg, e.From, DropRefused, failure)
	return failure
}

func (t *virtualTarget) signal(s signal) {
	if behind := t.behind(); behind != nil {
		behind.t.signal(s)
		return
	}
	if t.watches == nil || !t.watches.signal(s) {
		answerDead(s)
	}
}

// behind returns the actor in front of which the ref stands, or nil.
func (t *virtualTarget) behind() *process {
	if front := t.ref.Traits().Front; front != nil {
		return front.Actor().p
	}
	return nil
}

func (t *virtualTarget) location() Location {
	if behind := t.behind(); behind != nil {
		return behind.t.location()
	}
	path := t.path
	if named := t.ref.Traits().Named; named != nil && path == "" {
		path = named.Path()
	}
	return Location{System: t.sys.name, Path: path}
}

// NewRef makes a virtual ref: one that isn't an actor but leads to actors, such as an
// entity or the proxy of a singleton. Every call makes a ref that is different from all
// others, so keep it if you compare refs with ==. When the ref is sent to another node,
// it is resolved there by its path; see [System.Resolve]. If h is nil, all messages to
// the ref become dead letters.
func (s *System) NewRef(path string, h Handler) PID {
	if isNil(h) {
		return PID{p: s.dead(Location{System: s.name, Path: path})}
	}
	v := &VirtualRef{}
	v.Init(s, h)
	v.target.path = path
	return v.PID()
}

// VirtualRef is a virtual ref that is part of its handler. It is for those who make many:
// one object takes less time and memory than two. The ref keeps the handler alive.
//
// VirtualRef is for Troupe's own packages. It keeps working, but programs don't need it.
type VirtualRef struct{ target virtualTarget }

// Init makes the ref lead to h, which must not be nil. Call it once, before the first use.
// A method Path() string of h returns the path of the ref; otherwise see [System.NewRef].
func (v *VirtualRef) Init(s *System, h Handler) {
	if own, ok := h.(contract.Own[PID, Latch]); ok {
		v.target.bind(s, h, own.Contract())
	} else {
		v.target.bind(s, h, handlerAdapter{&v.target})
	}
}

func (t *virtualTarget) bind(s *System, h Handler, ref refContract) {
	t.process, t.handler, t.ref = process{sys: s, t: t}, h, ref
	traits := ref.Traits()
	t.picker, t.isolated = traits.Picker, traits.Isolated
	if traits.Watchable != nil {
		t.watches = &watches{handler: traits.Watchable}
	}
	if traits.StandsIn {
		s.addStandIn(traits.Front.Actor().p, &t.process)
	}
}

// PID returns the ref.
func (v *VirtualRef) PID() PID { return PID{p: &v.target.process} }

// HandlerOf returns the handler of a virtual ref, and nil for any other ref.
//
// HandlerOf is for Troupe's own packages. It keeps working, but programs don't need it.
func HandlerOf(ref PID) Handler {
	if ref.p != nil {
		if t, ok := ref.p.t.(*virtualTarget); ok {
			return t.handler
		}
	}
	return nil
}
