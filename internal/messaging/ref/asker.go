package ref

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/wire"
)

// IsAsker reports whether sender is the temporary reply ref of an ask, on this node or another.
func IsAsker(sender actor.PID) bool { return wire.IsAskPath(sender.Location().Path) }

// PeekSender returns the sender of the current message, for a caller that only inspects the sender
// or forwards it with the request. Unlike actor.Context.Sender, it doesn't signal that the actor
// may reply later. The runtime keeps tracking the request, so the ask still fails promptly if its
// handler fails or its node is gone.
func PeekSender(ctx *actor.Context) actor.PID { return access.Turn(ctx).PeekSender() }

// Refuse drops msg as a dead letter with the given reason. If msg is the request of an ask, the ask
// fails with cause.
func Refuse(sys *actor.System, to actor.PID, msg any, sender actor.PID, reason actor.DropReason, cause error) {
	if IsAsker(sender) {
		sender.Tell(actor.Failure{Err: cause})
		sender = actor.PID{} // Drop would answer a second time
	}
	sys.Drop(to, msg, sender, reason)
}

// StandIn links promise to ask, for a caller that forwards the ask's request with promise as its
// sender. The promise's callback must forward the reply to ask.
//
// The link matters if the request's handler fails. Some asks keep waiting after such a failure,
// because a reply is still possible. If ask is one of them, the promise keeps waiting too. The
// failure is also reported to ask, so that its timeout error can name the cause.
func StandIn(sys *actor.System, promise actor.Promise, ask actor.PID) {
	asks := access.System(sys).Asks
	if asks.IsHandled(ask) {
		asks.SetForwarded(promise.PID())
	}
	asks.OnFailure(promise.PID(), func(cause string) { asks.ReportFailure(ask, cause) })
}
