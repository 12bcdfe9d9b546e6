package handle

import (
	"context"

	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/budget"
	"github.com/troupe-go/troupe/internal/base/contract"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/base/mistake"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/base/sendable"
	"github.com/troupe-go/troupe/internal/wire"
)

// System is the handle of an actor system, and the only extension that package actor registers. Its fields never change, and
// their values are safe for concurrent use.
type System[PID any] struct {
	Refs        Refs[PID]
	Asks        Asks[PID]
	Supervision Supervision
	// Visitor shows hosts their actors.
	Visitor lifecycle.Visitor[PID]

	// Account counts the bytes of queued messages.
	Account *overload.Account
	// Gates limit the open asks under overload.
	Gates *loadshed.Node
	// Budget divides the time of the system's stop.
	Budget *budget.Budget

	// Mistakes reports the mistakes in a program's actors.
	Mistakes *mistake.Reporter
	// Sendable is nil outside tests.
	Sendable sendable.Check
}

// Refs serves the components that pass messages on.
type Refs[PID any] interface {
	// Tell sends a message, and blocks while the way is full.
	Tell(to PID, e contract.Envelope[PID]) error
	// IsReady reports whether a receiver is known to keep up: its connection works, or its mailbox is short.
	IsReady(to PID) bool
	// Enqueued returns a number that changes whenever this node sends a user message to the node of an actor.
	Enqueued(to PID) uint64
	// Carried returns the trace and the metadata of the messages that are sent with a context.
	Carried(ctx context.Context) wire.Carried
}

// Asks lets components follow and end the asks of others.
type Asks[PID any] interface {
	// Shed refuses an ask for lack of time, as actor.ShedAsks does.
	Shed(to PID, msg any, asker PID, cause string)
	// OnCancel calls f if an asker gives up before its deadline. f must not block.
	OnCancel(asker PID, f func())
	// OnFailure calls f with the cause of the first failure of a handler after which a promise may stay open. Call it before
	// the request is sent. f must not block.
	OnFailure(promise PID, f func(cause string))
	// ReportFailure gives an open ask, on any node, the failure that its timeout will name.
	ReportFailure(asker PID, cause string)
	// IsHandled reports whether a handler has had the request of an ask. A request that is passed on then is a forwarded one.
	IsHandled(asker PID) bool
	// SetForwarded records that a promise stands for an ask whose request a handler has forwarded. The promise then stays open
	// after a failure, and its error never claims that the request had no effect. Call it before the request is sent.
	SetForwarded(promise PID)
	// Withhold returns the ticket of a request that enters a buffer. It returns nil unless asker is an ask of this system whose
	// request has had no effect.
	Withhold(asker PID) *askstate.Ticket
	// NewAttempt returns a stand-in for an ask of this system, or nil for any other ref. The outcome of the attempt ends the
	// ask, unless that outcome is a failure for which repeats returns true. lost says that the request's node is gone or out of
	// reach. repeats must not block.
	NewAttempt(asker PID, repeats func(failure error, lost bool) bool) Attempt[PID]
	// OnEnd calls f when an ask of this system has ended. f must not block.
	OnEnd(asker PID, f func())
	// SetRepeated records that an earlier attempt of a request may have had an effect, so that no error of the ask denies that.
	SetRepeated(asker PID)
	// NodeEnded is actor.Port.NodeGone with the facts that let further asks fail.
	NodeEnded(addr string, uid uint64, end wire.NodeEnd)
	// AddProxy makes e explain the timeouts of asks to a local actor that passes messages on, and lives as long as its system.
	AddProxy(proxy PID, e contract.Explainer[PID])
}

// Attempt is the sender of one copy of a request. Its owner has to end it with Close or FollowAsk.
type Attempt[PID any] interface {
	// Sender returns the ref.
	Sender() PID
	// Close makes all later answers dead letters, and reports whether the attempt had no outcome yet. It sends nothing.
	Close() (wasOpen bool)
	// FollowAsk is Close after the end of the ask, and passes a cancellation on.
	FollowAsk()
}

// Supervision serves the components that start and restart a program's actors.
type Supervision interface {
	// PanicOf returns the circumstances of an actor's failure, or the zero value if the failure is no panic.
	PanicOf(failure error) restart.Panic
	// DefaultSupervision returns the actor.SpawnOption for restarts with a backoff that the program hasn't chosen.
	// A later actor.Supervise with only a Max, or with MinBackoffForAsks and no Backoff, is completed from b.
	DefaultSupervision(b restart.Backoff) any
	// SuperviseIn returns the actor.Supervise that applies with a []actor.SpawnOption, even if
	// actor.Options has wrapped it. The result is the zero Supervise if there is none.
	SuperviseIn(spawnOptions any) any
	// ConsumerOption returns the actor.SpawnOption that makes one actor report to c.
	ConsumerOption(c contract.Consumer) any
}
