package asks

import "sync/atomic"

// Location is where the request of an ask currently is, as far as this node knows. It determines
// who is responsible for the answer.
type Location uint8

// The possible locations of a request.
const (
	InTransit Location = iota // the request is in a buffer or a stash
	Queued                    // the request is in one mailbox, or on another node
	Held                      // one incarnation of an actor has received the request
	// Lent means that the actor that received the request has created a Responder or read the
	// sender's ref. It may have passed either to any other code, which can then answer.
	Lent
	Untracked // the location is unknown, and several actors may answer
)

// Handler identifies the incarnation of an actor that handles a request. Create one with
// [HandlerOf].
type Handler uint64

// HandlerOf returns the [Handler] for an actor id and an incarnation number. To fit into a [State],
// it keeps only the low 32 bits of actor and the low 20 bits of incarnation.
func HandlerOf(actor uint64, incarnation uint32) Handler {
	return Handler(actor<<actorShift | uint64(incarnation<<incarnationShift))
}

// Nobody is the Handler to pass to [State.Step] with events that concern no particular actor, such
// as [Enqueue].
const Nobody Handler = 0

// Event is an input of [State.Step]: a step in the life of an ask, such as its request entering a
// mailbox.
type Event uint8

// Events that are caused by the actor that handles the request. Pass that actor's [Handler] to
// [State.Step].
const (
	Handle   Event = iota // the handler begins to process the request
	Convert               // an adapter of the actor begins to convert the request
	Release               // the handler declares that the request has had no effect
	Postpone              // the handler has arranged to answer later, in a callback
	Lend                  // the handler has created a Responder, or read the sender
	Resend                // the handler sends a message with the asker as its sender
	Abandon               // the handler has failed, and gives up the request
)

// Events for which [State.Step] ignores its Handler argument. Pass [Nobody].
const (
	Enqueue Event = Abandon + 1 + iota // the request enters a mailbox or a connection
	// Dequeue means that the request leaves a mailbox without being handled, or is returned by a
	// connection or another node.
	Dequeue
	Buffer      // the request enters a stash or a virtual ref
	Untrack     // this node has lost track of the request
	HandleInRef // a user-defined virtual ref receives the request
	// HandleRemotely means that the request arrives on this node after a handler on another node
	// has already received it.
	HandleRemotely
	BeginForward // a handler forwards the request, and continues to run
	EndForward   // a handler that forwarded the request has returned
	Fail         // the actor that has the request has failed
	Answer       // the ask is answered, possibly after its timeout
	events
)

// State is the value of an ask record: the request's [Location], its last [Handler], and some
// flags. It is packed into one word so that an event can be applied atomically. The zero value is
// the state of a new ask.
type State uint64

const (
	locationBits State = 7
	oneForwarder State = 1 << 3
	// forwarderBits masks the number of handlers that have forwarded the request but are still
	// running, and so may yet answer it.
	forwarderBits = 7 * oneForwarder

	handled     State = 1 << 6 // the request may have had an effect
	irrevocable State = 1 << 7 // a Release event can no longer clear the handled flag
	// handledRemotely is set if a handler on another node has forwarded the request. That handler
	// may still be running.
	handledRemotely State = 1 << 8
	// failed is set if the actor that has the request has failed. The failure is reported only
	// after the handlers that forwarded the request have returned.
	failed State = 1 << 9
	// answered is set once this node has answered the ask. On the asker's own node, an answer from
	// any node sets it.
	answered State = 1 << 10

	// The remaining bits of a State hold the Handler that received the request most recently.
	incarnationShift       = 12
	actorShift             = 32
	handlerBits      State = 1<<64 - 1<<incarnationShift
)

// Step returns the state that follows s after event e. by is the actor that caused the event, or
// [Nobody]. These invariants hold:
//
//   - [State.IsHandled] is false only if every handler that received the request applied [Release]
//     before the next handler received it. Only then may an error report the request as not done.
//   - A request becomes [Untracked] if it enters a second queue, or is passed on while it is
//     [Lent].
//   - Once a state is Untracked or answered, it stays so.
//   - A failure completes an ask before its timeout only if the failed actor is the only one that
//     has the request; see [State.EndsWith].
func (s State) Step(e Event, by Handler) State {
	location := s.Location()
	switch e {
	case Handle:
		return s.takenBy(by) | handled
	case Convert:
		return s.takenBy(by)
	case Release:
		if !s.has(irrevocable) && s>>actorShift == State(by>>actorShift) {
			return s &^ handled
		}
	case Postpone, Lend:
		if !s.isWith(by) { // the handler has also passed the request on
			return s.at(Untracked)
		}
		if e == Lend {
			return s.at(Lent)
		}
	case Resend:
		if (location == Held || location == Lent) && !s.isWith(by) {
			return s.at(Untracked)
		}
	case Abandon:
		if s.isWith(by) {
			s = s.at(InTransit)
		}
		return s &^ failed
	case Enqueue:
		if location == InTransit || location == Held {
			return s.at(Queued)
		}
		return s.at(Untracked)
	case Dequeue:
		if location == Queued {
			return s.at(InTransit)
		}
	case Buffer:
		if location == Held {
			return s.at(InTransit)
		}
		if location == Lent {
			return s.at(Untracked)
		}
	case Untrack:
		return s.at(Untracked)
	case HandleInRef:
		return s | handled | irrevocable
	case HandleRemotely:
		return s | handled | irrevocable | handledRemotely
	case BeginForward:
		// The counter has only three bits. Stop tracking rather than overflow into the flags.
		if s&forwarderBits == forwarderBits {
			return s.at(Untracked)
		}
		return s + oneForwarder
	case EndForward:
		if s.has(forwarderBits) {
			return s - oneForwarder
		}
	case Fail:
		return s | failed
	case Answer:
		return s | answered
	}
	return s
}

func (s State) takenBy(h Handler) State {
	if s.has(handled) {
		// An earlier handler may have had an effect, which a Release by this handler must not hide.
		s |= irrevocable
	}
	if s.Location() != Untracked {
		s = s.at(Held)
	}
	return s&^handlerBits | State(h)
}

func (s State) at(h Location) State { return s&^locationBits | State(h) }

func (s State) has(bits State) bool { return s&bits != 0 }

func (s State) isWith(h Handler) bool {
	return (s.Location() == Held || s.Location() == Lent) && s&handlerBits == State(h)
}

// Location returns where the request currently is, as far as this node knows.
func (s State) Location() Location { return Location(s & locationBits) }

// IsHandled reports whether the request may have had an effect.
func (s State) IsHandled() bool { return s.has(handled) }

// IsAnswered reports whether this node has answered the ask. On the asker's own node, an answer
// from any node counts.
func (s State) IsAnswered() bool { return s.has(answered) }

// Forwarders returns how many handlers on this node have forwarded the request, and still run.
func (s State) Forwarders() int { return int(s & forwarderBits / oneForwarder) }

// EndsWith reports whether a failure of handler h may fail the ask before its timeout. That
// requires that h alone has the request, and that no handler on another node forwarded it, because
// such a handler might still answer.
func (s State) EndsWith(h Handler) bool { return s.isWith(h) && !s.has(handledRemotely) }

// IsFailureDue reports whether it is time to fail the ask: the actor that has the request has
// failed, and all handlers on this node that forwarded the request have returned.
func (s State) IsFailureDue() bool { return s.has(failed) && !s.has(forwarderBits) }

// Record holds a [State], and is safe for concurrent use. The zero value is a new ask.
type Record struct{ word atomic.Uint64 }

// Load returns the current state.
func (r *Record) Load() State { return State(r.word.Load()) }

// MarkAnswered records the event [Answer]. It is cheaper than [Record.Apply], because that event
// only sets a flag.
func (r *Record) MarkAnswered() { r.word.Or(uint64(answered)) }

// Apply records an event, and returns the states before and after the event.
func (r *Record) Apply(e Event, by Handler) (before, after State) {
	for stored := false; !stored; {
		before = r.Load()
		after = before.Step(e, by)
		stored = after == before || r.word.CompareAndSwap(uint64(before), uint64(after))
	}
	return before, after
}
