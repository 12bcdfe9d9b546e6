package handle

import (
	"context"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/clustered/pause"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/stopping/shutdown"
	"github.com/troupe-go/troupe/internal/wire"
)

// System gives Troupe's components access to the internals of an actor system. It is the only
// extension that package actor registers. Its fields never change, and their values are safe for
// concurrent use.
type System[PID any] struct {
	Refs        Refs[PID]
	Asks        Asks[PID]
	Supervision Supervision
	Stats       Stats
	// Visitor lets components such as sharding inspect the actors that they manage.
	Visitor lifecycle.Visitor[PID]

	// Account counts the bytes of queued messages.
	Account *overload.Account
	// Gates holds the node's load-shedding gates, which limit the number of unanswered asks during
	// an overload.
	Gates *loadshed.Node
	// Pauses holds entities and singletons after a pause of the process.
	Pauses *pause.Guard
	// Budget divides the time for the system's shutdown among the phases.
	Budget *shutdown.Budget
	// Calls names the program's functions that would delay the end of the shutdown if they blocked.
	Calls *shutdown.Calls

	// Mistakes reports the programming errors that the runtime detects in user actors.
	Mistakes *mistake.Reporter
	// Sendable checks that messages could be sent to another node. It is nil outside tests.
	Sendable mistake.SendCheck
}

// Refs provides internal operations on refs for the components that forward messages.
type Refs[PID any] interface {
	// Tell sends the message in e to the ref to. It blocks while a connection or buffer on the
	// route is full.
	Tell(to PID, e Envelope[PID]) error
	// Pass sends the message in e to the ref to, without waiting for a connection or buffer. A
	// virtual ref receives e.AtOnce and e.Checked as they are.
	Pass(to PID, e Envelope[PID]) error
	// IsReady reports whether the receiver to is known to keep up with its messages. A remote actor
	// is ready if the connection to its node works, and a local actor if its mailbox is short.
	IsReady(to PID) bool
	// IsHalfFull reports whether to is on another node, and a send queue for its messages is at least
	// half full.
	IsHalfFull(to PID) bool
	// IsHandling reports whether the local actor to is in the middle of handling a message, rather
	// than idle or waiting for its turn.
	IsHandling(to PID) bool
	// MayWait reports whether access.Direct.TellOrRetry may block its caller when it sends to the
	// ref to, as it does for a full mailbox with actor.BlockSender. The result is true if that can't
	// be known, as for a router or a program's own ref. It describes the present receiver, so it can
	// change when an actor or entity starts.
	MayWait(to PID) bool
	// Enqueued returns a counter that changes whenever this node sends a user message to the node
	// on which the actor to runs.
	Enqueued(to PID) uint64
	// Departed returns a counter that keeps changing while the node on which the actor to runs reads
	// this node's user messages.
	Departed(to PID) uint64
	// SizeLimits returns the size of the largest message that reaches the actor to in one frame, and
	// of the largest that reaches it at all.
	SizeLimits(to PID) (frame, message int)
	// Ended sends actor.Terminated to the watchers of ref. It has an effect only for a virtual ref
	// that is [Watchable].
	Ended(ref PID)
	// Carried returns the trace and the metadata that a message would carry if it were sent with
	// ctx.
	Carried(ctx context.Context) wire.Carried
}

// Asks lets Troupe's components observe, retry and fail the asks that pass through them. An ask is
// identified by the sender ref of its request, which the methods call asker or promise.
type Asks[PID any] interface {
	// Shed refuses the request msg from asker to the ref to as load shedding does (see
	// actor.ShedAsks). The request becomes a dead letter, and cause explains the refusal.
	Shed(to PID, msg any, asker PID, cause string)
	// OnCancel registers f to be called if asker cancels its ask before the deadline. f must not
	// block.
	OnCancel(asker PID, f func())
	// OnFailure registers f to be called when a handler of the request fails but the ask,
	// identified by promise, may keep waiting for an answer. f receives the cause of the first such
	// failure, and must not block. Call OnFailure before sending the request.
	OnFailure(promise PID, f func(cause string))
	// ReportFailure records cause with the pending ask of asker, which may be on any node. The ask
	// keeps waiting; if it times out, its error includes cause.
	ReportFailure(asker PID, cause string)
	// IsHandled reports whether a handler has already received the request of asker. If so, a
	// component that sees the request must treat it as forwarded by that handler.
	IsHandled(asker PID) bool
	// SetForwarded records that promise represents an ask whose request a handler has already
	// received and forwarded. The promise then keeps waiting for an answer after a failure, and its
	// error never reports the request as not done. Call SetForwarded before sending the request.
	SetForwarded(promise PID)
	// Withhold is called when the request of asker enters a buffer. It returns a ticket through
	// which the asker can withdraw the request at its timeout. It returns nil unless the ask
	// started in this system and its request has had no effect so far.
	Withhold(asker PID) *asks.Ticket
	// NewAttempt returns a substitute sender for one delivery attempt of asker's request, so that
	// the request can be retried. It returns nil if asker isn't an ask of this system.
	//
	// The attempt's outcome completes the ask, unless it is a failure for which repeats returns
	// true. The argument lost indicates that the receiver's node is gone or unreachable. repeats
	// must not block.
	NewAttempt(asker PID, repeats func(failure error, lost bool) bool) Attempt[PID]
	// OnEnd registers f to be called when asker, an ask of this system, has completed. f must not
	// block.
	OnEnd(asker PID, f func())
	// SetRepeated records that an earlier attempt to deliver asker's request may have had an
	// effect. From then on, no error of the ask reports the request as not done.
	SetRepeated(asker PID)
	// NodeEnded reports that the node incarnation with addr and uid is gone, like
	// access.Port.NodeGone. The details in end let the runtime fail more of the pending asks without
	// waiting for their timeouts.
	NodeEnded(addr string, uid uint64, end wire.NodeEnd)
	// AddProxy registers e to explain why asks to proxy time out. proxy must be a local actor that
	// forwards messages, and that lives as long as its system.
	AddProxy(proxy PID, e Explainer[PID])
}

// Attempt acts as the sender for one delivery attempt of a request that may be retried. Its owner
// must release it by calling Close or FollowAsk.
type Attempt[PID any] interface {
	// Sender returns the ref to use as the sender of the request in this attempt.
	Sender() PID
	// Close abandons the attempt, so that later answers to it become dead letters. It reports
	// whether the attempt was still waiting for an outcome. The receiver isn't notified.
	Close() (wasOpen bool)
	// FollowAsk closes the attempt after the original ask has completed. If the ask was cancelled,
	// FollowAsk also forwards the cancellation to the receiver.
	FollowAsk()
}

// Supervision provides internal operations for the components that start and restart user actors.
type Supervision interface {
	// PanicOf returns the details of the panic that caused an actor's failure, or the zero value if
	// failure wasn't caused by a panic.
	PanicOf(failure error) lifecycle.Panic
	// DefaultSupervision returns an actor.SpawnOption that makes restarting with backoff b the
	// default. If a later actor.Supervise option sets only Max, or sets MinBackoffForAsks without
	// Backoff, its missing values are taken from b.
	DefaultSupervision(b lifecycle.Backoff) any
	// SuperviseIn returns the effective actor.Supervise option in spawnOptions, which must be a
	// []actor.SpawnOption. It also looks inside combined options. The result is the zero Supervise
	// if there is none.
	SuperviseIn(spawnOptions any) any
	// ConsumerOption returns an actor.SpawnOption that makes the spawned actor report its starts,
	// turns and failures to c.
	ConsumerOption(c Consumer) any
	// GuardedOption returns an actor.SpawnOption for an actor that must run on only one node. The
	// actor and its descendants wait while [System.Pauses] is closed.
	GuardedOption() any
}
