package contract

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/internal/base/askstats"
	"github.com/troupe-go/troupe/internal/wire"
)

// Ref is the implementation of a virtual ref. All methods are safe for concurrent use.
type Ref[PID, Latch any] interface {
	// Send takes a message on its sender's goroutine. There are three results:
	//
	//	nil, nil     the ref has accepted the message
	//	nil, err     the ref has refused the message, and has made it a dead letter
	//	retry, err   the way is full: the patient sender keeps the message, and sends it again when retry opens
	Send(e Envelope[PID]) (retry *Latch, err error)
	// Traits returns the same value at every call. It must be cheap.
	Traits() Traits[PID]
	// Explain says why an ask has had no answer. msg is the request without its trace, or nil.
	Explain(msg any) Explanation[PID]
}

// Envelope is a message, and what its sender is willing to wait for.
type Envelope[PID any] struct {
	// Msg is the message, with its trace if it has one.
	Msg  any
	From PID
	// Origin is the context of an ask of this node, and nil for other messages. If an actor asks, in its turn or in
	// actor.Go, Origin names the actor under handle.OriginKey.
	Origin context.Context
	// MayBlock says that the sender keeps the message while a connection or buffer is full.
	MayBlock bool
	// AtOnce says that the sender doesn't wait for a mailbox that blocks senders.
	AtOnce bool
}

// Plain returns the message without its trace.
func (e Envelope[PID]) Plain() any {
	msg, _ := wire.Untrace(e.Msg)
	return msg
}

// Parts returns the message and its sender.
func (e Envelope[PID]) Parts() (msg any, from PID) { return e.Msg, e.From }

// Traits are what a ref offers besides taking messages. The zero value suits a ref that can't be watched.
type Traits[PID any] struct {
	// Front names the actor behind the ref. To watch or stop the ref is to watch or stop that actor, and other nodes
	// receive that actor's ref.
	Front Front[PID]
	// StandsIn says that the actor of Front gets every message, so its mailbox describes the ref.
	StandsIn bool
	// Named supplies the path of a ref that was made without one.
	Named Named
	// Watchable makes a ref without a Front watchable.
	Watchable Watchable
	// Picker lets an actor send straight to the receiver.
	Picker Picker[PID]
	// Locator lets the runtime find cycles of asks.
	Locator Locator[PID]
	// ByMessage says that each message names its receiver, whose ref Locator returns on any node.
	ByMessage bool
	// Canceller learns when an asker of the ref gives up.
	Canceller Canceller[PID]
	// AskStats collects the latencies of asks to the ref.
	AskStats *askstats.Stats
	// Paced says that messages with the ref as their sender are never refused for lack of memory; see overload.Paced.
	Paced bool
	// Isolated says that Send may run code of the program. A sender that serves other receivers too, such as a
	// connection or a topic, is then protected from panics and runtime.Goexit.
	Isolated bool
}

// Front is a ref in front of one actor.
type Front[PID any] interface{ Actor() PID }

// Named is a ref that makes its path only when the path is needed.
type Named interface{ Path() string }

// Watchable is a ref that reports the end of its receiver with actor.System.RefEnded.
type Watchable interface {
	// Watched is called with true when the ref gets its first watcher, and with false when the last watcher has gone.
	// If it returns false for the first watcher, the watch ends at once. Calls for one ref don't overlap. Watched must
	// not block, and must not call RefEnded.
	Watched(yes bool) bool
}

// Picker is a ref that usually just picks the receiver of a message.
type Picker[PID any] interface {
	// Pick returns the receiver of a message without a trace, and the message that the receiver gets. If ok is false,
	// Send has to handle the message. Pick must not block.
	Pick(msg any) (to PID, what any, ok bool)
}

// Locator is a ref that leads to one actor for each message, on whichever node.
type Locator[PID any] interface {
	// LocalActor returns that actor, or the zero ref if the actor doesn't run on this node.
	LocalActor(msg any) PID
}

// Canceller is a ref that takes requests out of the reach of remoting, and so has to pass their cancellation on itself.
type Canceller[PID any] interface {
	// CancelAsk must not block.
	CancelAsk(asker PID)
}

// Explainer is the part of [Ref] that an actor in front of other actors implements too; see handle.Asks.
type Explainer[PID any] interface {
	Explain(msg any) Explanation[PID]
}

// Explanation says why a message waits in a ref, or else where the message may have gone.
type Explanation[PID any] struct {
	Cause error
	// Hops may contain zero refs. The caller doesn't change the slice.
	Hops []PID
}

// Own is the actor.Handler that carries one of Troupe's own refs into actor.System.NewRef.
type Own[PID, Latch any] interface{ Contract() Ref[PID, Latch] }

// Consumer follows an actor that takes its work from a queue outside its mailbox. The methods must not block, and
// all but Failed and Backlog run on the actor's turns.
type Consumer interface {
	// Started reports the result of each start and restart.
	Started(err error)
	// Busy reports that a turn begins.
	Busy()
	// Idle reports that a turn ends, and that the actor would handle a message at once. calls counts the actor's
	// unfinished calls of actor.Go and actor.AskThen. Idle may send the actor its next message.
	Idle(calls, stashed int)
	// Failed reports that a handler has failed, or that the actor has answered with an actor.Failure.
	Failed()
	// Backlog returns the actor's share of the messages in the queue. Load shedding and metrics count that
	// share as part of the mailbox.
	Backlog() int
	// VisitAsks calls fn, under a lock, for the asks among the queue's first restart.LookAhead messages. behind is the actor's
	// share of the messages ahead of the ask.
	VisitAsks(fn func(deadline time.Time, behind int))
}
