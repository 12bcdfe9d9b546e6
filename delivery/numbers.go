package delivery

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// numbering chooses where the IDs of a durable producer begin. Consumers drop IDs that they have
// seen, and a store that was replaced or restored no longer knows which those are. So the IDs also
// lie above the producer's start time, in microseconds: no queue stores a message per microsecond.
type numbering struct {
	mu sync.Mutex
	// ahead has the last IDs of the queues that are ahead of the system's clock, by Durable.ID.
	// That takes a clock that stands still, as in tests, or one that was set back.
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

// idAt returns the ID that corresponds to a time.
func idAt(t time.Time) uint64 { return uint64(max(0, t.UnixMicro()-year2000)) }

// floor returns an ID that no earlier producer of the queue has exceeded, if the clocks are right.
func (n *numbering) floor(queue string, now time.Time) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return max(idAt(now), n.ahead[queue])
}

// used records the last ID of a queue.
func (n *numbering) used(queue string, id uint64, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if id > idAt(now) {
		n.ahead[queue] = id
	} else {
		delete(n.ahead, queue)
	}
}
