package delivery

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// numbering chooses the first message ID of a durable producer. Consumers drop IDs that they have
// seen before, and a store that was replaced or restored no longer knows which IDs were used. New
// IDs therefore also start above the current time in microseconds. Earlier IDs can't have overtaken
// the clock, because no queue stores a million messages per second.
type numbering struct {
	mu sync.Mutex
	// ahead maps a Durable.ID to the queue's last message ID, if that is greater than the ID
	// derived from the current time. This only happens if the clock stands still, as in tests, or
	// was set back.
	ahead map[string]uint64
}

// year2000 is the origin of the IDs, in Unix microseconds. With it, IDs stay below 2^53, and so fit
// into JSON numbers, until 2285.
const year2000 = 946_684_800_000_000

// skewMax is how far the stored IDs may be ahead of the clock before a producer logs a warning.
const skewMax = time.Minute

func numberingOf(sys *actor.System) (*numbering, error) {
	return actor.Extension(sys, func(*actor.System) (*numbering, error) { return &numbering{ahead: map[string]uint64{}}, nil })
}

// idAt converts t to a message ID: the number of microseconds since the year 2000.
func idAt(t time.Time) uint64 { return uint64(max(0, t.UnixMicro()-year2000)) }

// floor returns an ID that no earlier producer of the queue has exceeded, if the clocks are right.
func (n *numbering) floor(queue string, now time.Time) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return max(idAt(now), n.ahead[queue])
}

// used records id as the last message ID of queue, if id is ahead of the clock.
func (n *numbering) used(queue string, id uint64, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id > idAt(now) {
		n.ahead[queue] = id
	} else {
		delete(n.ahead, queue)
	}
}
