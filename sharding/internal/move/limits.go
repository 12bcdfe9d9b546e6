package move

import "time"

// Limits are the settings that limit a move.
type Limits struct {
	// HandOff is the time of a forced move, and the age at which a backlog follows its entity.
	HandOff time.Duration
	// Linger is the time after which a voluntary move becomes forced; 0: never.
	Linger time.Duration
	// Idle is the time without messages after which the entity would be passivated despite its work; 0: never.
	Idle time.Duration
	// Loops says that the entities are the workers of a daemon, whose successors begin their own loops. Their messages to
	// themselves count as ticks.
	Loops bool
}

const (
	// stashWait is how long a stash alone delays a forced move. A timer or a reply may empty the stash, but a message from
	// outside comes only on the next host.
	stashWait = 2 * time.Second
	// lastCall is how long before the deadline an entity that keeps beginning work may stop between two pieces of that work.
	lastCall = time.Second
	// messageGrace is how long the current message may still take at the deadline, so that its write isn't left in doubt.
	messageGrace = 500 * time.Millisecond
	// maxTickRounds is how often in a row the marker goes behind nothing but ticks. A periodic timer must not prevent a move.
	maxTickRounds = 16
	// scanEvery limits how often a backlog that can't follow is examined again.
	scanEvery = time.Second
)
