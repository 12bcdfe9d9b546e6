package warm

import (
	"maps"
	"slices"
)

// The limits for states that travel inside the message that ends a hand-over, in bytes. Release 0.10
// accepts states only there, and refuses the whole message if they are much larger.
const (
	InlineMax      = 1 << 20 // for one state
	InlineTotalMax = 8 << 20 // for all states of a message, with their ids
)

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
