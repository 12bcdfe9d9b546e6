package warm

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// The limits for states that travel inside the message that ends a hand-over, in bytes. Release 0.10
// accepts states only there, and refuses the whole message if they are much larger.
const (
	InlineMax      = 1 << 20 // for one state
	InlineTotalMax = 8 << 20 // for all states of a message, with their ids
)

// headerMax is an upper bound for the bytes that a message needs in addition to its one state.
const headerMax = 2 << 10

// FitsInline reports whether a state can reach the actor to inside one message.
func FitsInline(sys *actor.System, to actor.PID, state []byte) bool {
	_, message := access.System(sys).Refs.SizeLimits(to)
	return len(state) <= min(InlineMax, message-headerMax)
}

// KeepInline removes the states that exceed the limits for one message, and returns their number.
func KeepInline(states map[string][]byte) (removed int) {
	free := InlineTotalMax
	for _, id := range slices.Sorted(maps.Keys(states)) {
		if size := len(id) + len(states[id]); len(states[id]) <= InlineMax && size <= free {
			free -= size
		} else {
			delete(states, id)
			removed++
		}
	}
	return removed
}
