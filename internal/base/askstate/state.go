package askstate

import "sync/atomic"

// Location says who owes the answer, as far as this node knows.
type Location uint8

// The holders of a request.
const (
	InTransit Location = iota // the request is in a buffer or a stash
	Queued                    // it is in one mailbox, or on another node
	Held                      // one incarnation of an actor has it
	Lent                      // that incarnation has taken a Responder or read the sender, which may be anywhere by now
	Untracked                 // several actors may answer
)

// Handler identifies an incarnation of an actor.
type Handler uint64

// HandlerOf keeps the low 32 bits of an actor's id, and the low 20 bits of its incarnation.
func HandlerOf(actor uint64, incarnation uint32) Handler {
	return Handler(actor<<actorShift | uint64(incarnation<<incarnationShift))
}

// Nobody is the handler of the events that need no handler.
const Nobody Handler = 0

// Event is something that happens to an ask.
type Event uint8

// The events of a handler.
const (
	Handle   Event = iota // the handler begins
	Convert               // an adapter of the handler's actor begins to convert the request
	Release               // the handling has had no effect
	Postpone              // the handler has arranged a later answer in a callback
	Lend                  // the handler has taken a Responder, or read the sender
	Resend                // the handler sends a message with the asker as its sender
	Abandon               // the failed handler gives the request up
)

// The events that need no handler.
const (
	Enqueue        Event = Abandon + 1 + iota // the request enters a mailbox or a connection
	Dequeue                                   // it leaves a mailbox unhandled, or returns from a connection or another node
	Buffer                                    // it goes to a stash or a virtual ref
	Untrack                                   // this node has lost track of the request
	HandleInRef                               // a virtual ref of the program gets the request
	HandleRemotely                            // the request arrives, and a handler on another node has had it
	BeginForward                              // a handler forwards the request, and still runs
	EndForward                                // such a handler has returned
	Fail                                      // the holder has failed
	Answer                                    // the ask gets an answer, which may be late
	events
)

// State is the record of an ask. It is one word, so that each event is one atomic operation. The zero value is a new ask.
type State uint64

const (
	locationBits  State = 7
	oneForwarder  State = 1 << 3
	forwarderBits       = 7 * oneForwarder // count the handlers that have forwarded the request, and may yet answer

	handled         State = 1 << 6  // the request may have had an effect
	irrevocable     State = 1 << 7  // no Release clears handled any more
	handledRemotely State = 1 << 8  // a forwarding handler on another node may still run
	failed          State = 1 << 9  // a failure waits for the forwarding handlers
	answered        State = 1 << 10 // from this node or, if the ask is local, from anywhere

	// The other bits are the Handler that has last taken the request.
	incarnationShift       = 12
	actorShift             = 32
	handlerBits      State = 1<<64 - 1<<incarnationShift
)

// Step returns the state after an event. These invariants hold:
//
//   - [State.IsHandled] is false only if each handler that has had the request has released it before the next handler took it.
//     An error may claim that the request wasn't done only then.
//   - A request that enters a second queue, or leaves a handler that has lent the sender, is [Untracked].
//   - Untracked and [State.IsAnswered] are final.
//   - Only the failure of the single holder ends an ask early; see [State.EndsWith].
func (s State) Step(e Event, by Handler) State {
	holder := s.Location()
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
		if (holder == Held || holder == Lent) && !s.isWith(by) {
			return s.at(Untracked)
		}
	case Abandon:
		if s.isWith(by) {
			s = s.at(InTransit)
		}
		return s &^ failed
	case Enqueue:
		if holder == InTransit || holder == Held {
			return s.at(Queued)
		}
		return s.at(Untracked)
	case Dequeue:
		if holder == Queued {
			return s.at(InTransit)
		}
	case Buffer:
		if holder == Held {
			return s.at(InTransit)
		}
		if holder == Lent {
			return s.at(Untracked)
		}
	case Untrack:
		return s.at(Untracked)
	case HandleInRef:
		return s | handled | irrevocable
	case HandleRemotely:
		return s | handled | irrevocable | handledRemotely
	case BeginForward:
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

// Location returns who owes the answer.
func (s State) Location() Location { return Location(s & locationBits) }

// IsHandled reports whether the request may have had an effect.
func (s State) IsHandled() bool { return s.has(handled) }

// IsAnswered reports whether the ask has got an answer from this node or, if the ask is local, from anywhere.
func (s State) IsAnswered() bool { return s.has(answered) }

// Forwarders returns how many handlers on this node have forwarded the request, and still run.
func (s State) Forwarders() int { return int(s & forwarderBits / oneForwarder) }

// EndsWith reports whether the failure of a handler may end the ask: that handler is the single holder, and no handler on another
// node has forwarded the request.
func (s State) EndsWith(h Handler) bool { return s.isWith(h) && !s.has(handledRemotely) }

// IsFailureDue reports whether the holder has failed, and no forwarding handler on this node can answer any more.
func (s State) IsFailureDue() bool { return s.has(failed) && !s.has(forwarderBits) }

// Record holds a [State], and is safe for concurrent use. The zero value is a new ask.
type Record struct{ word atomic.Uint64 }

// Load returns the current state.
func (r *Record) Load() State { return State(r.word.Load()) }

// Apply records an event, and returns the states before and after the event.
func (r *Record) Apply(e Event, by Handler) (before, after State) {
	for stored := false; !stored; {
		before = r.Load()
		after = before.Step(e, by)
		stored = after == before || r.word.CompareAndSwap(uint64(before), uint64(after))
	}
	return before, after
}
