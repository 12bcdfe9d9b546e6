package appends

import (
	"math/rand/v2"

	"github.com/troupe-go/troupe/persistence"
)

// DrawSetting returns a random value for CommandsPerAppend. A quarter of the values turn the setting
// off, and half are so small that a short burst fills an append.
func DrawSetting(r *rand.Rand) int { return []int{0, 2, 3, 256}[r.IntN(4)] }

// Commands returns the number of commands that have stored the events of one append. The events of
// one command have the same time, which differs from the time of the command before it.
func Commands(events []persistence.Event) (commands int) {
	for i, e := range events {
		if i == 0 || !e.Time.Equal(events[i-1].Time) {
			commands++
		}
	}
	return commands
}
