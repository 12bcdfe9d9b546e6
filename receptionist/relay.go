package receptionist

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// relayActor passes the publications of other nodes to the subscribers on this node, and checks
// that the streams among them have missed none. It does nothing else, so publications never wait for
// registrations or look-ups.
type relayActor struct{ dir *directory.Directory }

func (a relayActor) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case relay:
		a.dir.Relayed(m.Key, access.Turn(ctx).Carry(m.Msg))
	case countedRelay:
		a.dir.RelayedCounted(m.Key, access.Turn(ctx).Carry(m.Msg), &m.Stamp)
	case tallies:
		a.dir.CheckTallies(m.Publisher, m.Tallies)
		if sender := ctx.Sender(); !sender.IsZero() {
			sendUnlessFull(sender, talliesChecked{m.Tallies}, actor.PID{})
		}
	case lateTopics:
		a.dir.CheckLateTopics(m.Publisher, m.Topics)
	default:
		ctx.Unhandled()
	}
}
