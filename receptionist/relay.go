package receptionist

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// relayActor passes the publications of other nodes to the subscribers on this node. It does nothing
// else, so publications never wait for registrations or look-ups.
type relayActor struct{ dir *directory.Directory }

func (a relayActor) Receive(ctx *actor.Context) {
	m, ok := ctx.Message().(relay)
	if !ok {
		ctx.Unhandled()
		return
	}
	a.dir.Relayed(m.Key, access.Turn(ctx).Carry(m.Msg))
}
