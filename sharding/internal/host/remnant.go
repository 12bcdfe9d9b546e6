package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// remnant is the state of an entity set that has left its route. The route's lock guards it.
type remnant struct {
	clock     actor.Clock
	workTime  time.Duration // HandOffTimeout
	tellsWait time.Duration // in a pause

	began                 time.Time
	serveFrom, serveUntil time.Time
	hurried               bool
	expired               bool // serveUntil has passed
	hasNews               bool // an entity is served that wasn't at the last review
	urged                 bool // a Halt waits for one of the entities, or other entities wait for their permits

	collector   actor.PID   // the region of the shard's latest host
	collectorAt actor.Epoch // that host's grant
	answering   bool        // messages are on their way to the collector, and no answer may overtake them
	activeAt    time.Time   // when an entity last ran, or the collector was last heard
}

// lingerer is the state of a remnant's entity.
type lingerer struct {
	served   bool
	visiting bool
	unseen   bool      // it has got messages since the last visit
	due      time.Time // the work that it has begun since the split has had its time then
	cut      bool      // it has been stopped by force

	pausedUntil time.Time
	pauseAt     time.Time // the next pause begins no earlier
	releaseAt   time.Time // after the remnant has expired: when the waiting messages enter the mailbox; zero: never
}
