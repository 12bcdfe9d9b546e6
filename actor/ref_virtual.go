package actor

import (
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/wire"
)

// These aliases instantiate the generic types of package handle, which defines the interface of
// virtual refs.
type (
	refContract    = handle.Ref[PID, Latch]
	refEnvelope    = handle.Envelope[PID]
	refTraits      = handle.Traits[PID]
	refExplanation = handle.Explanation[PID]
)

// Handler receives the messages that are sent to a ref made by [System.NewRef].
type Handler interface {
	// Deliver handles or forwards one message. It runs on the sender's goroutine, so it must not
	// block and must be safe for concurrent use. An error only informs the sender; a message that
	// isn't forwarded must be passed to [System.Drop]. A Handler gets no [Metadata].
	Deliver(msg any, from PID) error
}

// virtualTarget is the target of a virtual ref. There may be millions of them, so it caches only
// those of the ref's traits that are needed for every message.
type virtualTarget struct {
	process
	// path points to the ref's path. If it is nil or empty, the path comes from the Path method of the
	// ref's implementation, if there is one. A pointer keeps the refs of entities, which have no path
	// here, within 160 bytes.
	path     *string
	handler  Handler
	ref      refContract        // implementation: one of Troupe's own refs, or a handlerAdapter
	picker   handle.Picker[PID] // chooses the receiver of each message, as in a router; may be nil
	watches  *watches           // watchers of the ref; nil unless it has the Watchable trait
	isolated bool
}

// deliver is for [Ref.TryTell] and [Ref.TellFrom], whose callers see the result. Senders that ignore
// the result use send or pass.
func (t *virtualTarget) deliver(env envelope) error { return t.send(env, true) }

// send passes env to the ref without waiting for a connection or buffer. checked specifies whether
// the program sees the result.
func (t *virtualTarget) send(env envelope, checked bool) error {
	notePassedOn(env.from)
	_, err := t.ref.Send(refEnvelope{Msg: env.msg, From: PID{p: env.from}, Checked: checked})
	return err
}

// offer delivers env without blocking, for a sender that also serves other recipients, such as a
// connection or a topic. If a program's Handler panics or calls runtime.Goexit, only this message
// is lost. checked specifies whether the program sees the result.
func (t *virtualTarget) offer(env envelope, checked bool) error {
	notePassedOn(env.from)
	if t.picker != nil {
		msg, carried := wire.Split(env.msg)
		if picked, what, ok := t.picker.Pick(msg); ok && picked.p != nil {
			env.msg = carried.On(what)
			if next, virtual := picked.p.t.(*virtualTarget); virtual {
				return next.offer(env, checked)
			}
			return offerTo(picked.p.t, env)
		}
	}
	e := refEnvelope{Msg: env.msg, From: PID{p: env.from}, AtOnce: true, Checked: checked}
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

// behind returns the actor that receives the watches and stop signals sent to this virtual ref, or
// nil if there is none.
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
	var path string
	if t.path != nil {
		path = *t.path
	}
	if named := t.ref.Traits().Named; named != nil && path == "" {
		path = named.Path()
	}
	return Location{System: t.sys.name, Path: path}
}

// NewRef creates a virtual ref, whose messages are passed to h instead of a mailbox. The refs of
// entities and singletons are examples of virtual refs. Every call returns a distinct ref, so keep
// the result if you compare refs with ==. When the ref is sent to another node, it is resolved
// there by path; see [System.Resolve]. If h is nil, all messages to the ref become dead letters.
func (s *System) NewRef(path string, h Handler) PID {
	if isNil(h) {
		return PID{p: s.dead(Location{System: s.name, Path: path})}
	}
	t := newVirtualTarget(path)
	t.bindHandler(s, h)
	return PID{p: &t.process}
}

// newVirtualTarget returns an unbound target with the given path.
func newVirtualTarget(path string) *virtualTarget {
	v := &refWith[string]{state: path}
	v.target.path = &v.state
	return &v.target
}

// refWith holds a virtual ref and its state in one allocation.
type refWith[T any] struct {
	target virtualTarget
	state  T
}

// AllocRefs creates n virtual refs, each with a zero T for its implementation, in a single
// allocation. That matters if there are many refs. It calls each for every ref, which must be passed
// to BindRef before its first use. Any of the refs keeps all of them alive.
func (direct) AllocRefs[T any](n int, each func(state *T, ref PID)) {
	all := make([]refWith[T], n)
	for i := range all {
		v := &all[i]
		v.target.t = &v.target
		each(&v.state, PID{p: &v.target.process})
	}
}

// BindRef binds ref, from AllocRefs, to h, which must not be nil. If h has a method Path() string,
// that method supplies the ref's path. In other respects the ref behaves like one from
// [System.NewRef].
func (direct) BindRef(s *System, ref PID, h Handler) { ref.p.t.(*virtualTarget).bindHandler(s, h) }

func (t *virtualTarget) bindHandler(s *System, h Handler) {
	switch own := h.(type) {
	case handle.OwnRef[PID, Latch]:
		t.bind(s, h, own.Contract())
	case Selection: // its Deliver can't tell whether the sender may block
		t.bind(s, h, selectionRef(own))
	default:
		t.bind(s, h, handlerAdapter{t})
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

// HandlerOf returns the handler of a virtual ref, and nil for any other ref.
func (direct) HandlerOf(ref PID) Handler {
	if ref.p != nil {
		if t, ok := ref.p.t.(*virtualTarget); ok {
			return t.handler
		}
	}
	return nil
}
