package asker

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/wire"
)

// Is reports whether the sender of a message is an ask, on this node or another.
func Is(sender actor.PID) bool { return wire.IsAskPath(sender.Location().Path) }

// Peek is actor.Context.Sender for a caller that only examines the sender, or passes it on with the request. The runtime keeps
// track of the request, so an ask still ends when its handler fails or its node is gone.
func Peek(ctx *actor.Context) actor.PID { return access.Turn(ctx).PeekSender() }

// Refuse makes a message a dead letter. If its sender is an ask, the ask fails with cause.
func Refuse(sys *actor.System, to actor.PID, msg any, sender actor.PID, reason actor.DropReason, cause error) {
	if Is(sender) {
		sender.Tell(actor.Failure{Err: cause})
		sender = actor.PID{} // Drop would answer a second time
	}
	sys.Drop(to, msg, sender, reason)
}

// StandIn prepares a promise that replaces an ask as the sender of its request. The promise stays open after a failure if the ask
// would, and the timeout of the ask names that failure. The promise's function has to pass the answer on.
func StandIn(sys *actor.System, promise actor.Promise, ask actor.PID) {
	asks := access.System(sys).Asks
	if asks.IsHandled(ask) {
		asks.SetForwarded(promise.PID())
	}
	asks.OnFailure(promise.PID(), func(cause string) { asks.ReportFailure(ask, cause) })
}
