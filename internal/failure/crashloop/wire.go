package crashloop

import (
	"time"

	"github.com/troupe-go/troupe/codec"
)

// report tells another member which work the sender has begun or finished, which members have
// crashed recently, and which work is blamed for crashes. Times are sent as durations, so the
// nodes' clocks needn't agree.
type report struct {
	// Seq numbers the reports to one member. Previous is the Seq of the report that this one builds
	// on, or 0 if this report starts a full state.
	Seq, Previous uint64
	// Crashes lists the recent crashes, so that a member that joined after them announces its
	// attempts too.
	Crashes []recentCrash
	Changes []change
}

// recentCrash names a crashed member by its UID.
type recentCrash struct {
	UID uint64
	Ago time.Duration
}

// change is one entry of a report to other members. It states that the sender has begun or ended an
// item of work, such as handling a durable message, or that an item is blamed for a crash.
type change struct {
	Kind changeKind
	Item Item
	// Strikes is how many crashes the item has been blamed for.
	Strikes int
	// Wait is the remaining delay of a blamed item. It is negative once the delay has passed.
	Wait time.Duration
}

type changeKind uint8

const (
	attemptBegun changeKind = iota + 1
	attemptEnded            // an attempt has finished; only Item.Source is set
	itemBlamed
)

// reportBytes is about the largest size of a report. Longer lists of changes are split.
const reportBytes = 32 << 10

// split divides changes into parts of up to about reportBytes, each to be sent in one report. It
// returns at least one part, which may be empty.
func split(changes []change) (parts [][]change) {
	const overhead = 144 // the numbers and the field names of one change
	first, size := 0, 0
	for i, c := range changes {
		if size >= reportBytes {
			parts, first, size = append(parts, changes[first:i]), i, 0
		}
		size += overhead + len(c.Item.Source) + len(c.Item.Name)
	}
	return append(parts, changes[first:])
}

// Register registers the message type in which members tell each other what work they are doing, so
// that a crash can be attributed to that work.
func Register(reg *codec.Registry) error {
	return codec.Register[report](reg, "troupe.cluster.Attempts.v1", codec.PermissionMember, codec.HighPriority)
}
