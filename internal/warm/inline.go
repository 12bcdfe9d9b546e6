package warm

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// InlineMax is the size in bytes up to which a singleton's state travels inside the message that ends
// its hand-over.
const InlineMax = 1 << 20

// headerMax is an upper bound for the bytes that a message needs in addition to its one state.
const headerMax = 2 << 10

// FitsInline reports whether a state can reach the actor to inside one message.
func FitsInline(sys *actor.System, to actor.PID, state []byte) bool {
	_, message := access.System(sys).Refs.SizeLimits(to)
	return len(state) <= min(InlineMax, message-headerMax)
}
