package gossip

import (
	"math"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// ageTolerance is the error allowed for when the ages of two clusters are compared. Ages are
// imprecise because they omit the latency of the messages that carried them.
const ageTolerance = 5 * time.Second

// age returns the time since the cluster was formed. Members pass on this duration, so their clocks
// needn't agree. It is 0, for unknown, if the members that admitted this node knew no age. That is
// so in a cluster that has only had rolling updates since before Troupe recorded ages.
func (c *Core) age() time.Duration {
	if c.formed.IsZero() {
		return 0
	}
	return max(c.now.Sub(c.formed), 1)
}

// isYounger reports whether this cluster was formed after another cluster, given the other's
// creation timestamp and age. It compares the ages, which don't depend on synchronised clocks. If
// the ages are nearly equal, or one is unknown, it compares the timestamps.
//
// Both clusters run this comparison with slightly different measurements, and they must not both
// conclude that they are the older. The cluster with the later timestamp therefore uses twice the
// tolerance for "nearly equal".
func (c *Core) isYounger(created int64, age time.Duration) bool {
	laterStamp := c.state.Created > created
	switch own := c.age(); {
	case own == 0 || age == 0:
		return laterStamp
	case laterStamp:
		return own-age < 2*ageTolerance
	default:
		return age-own > ageTolerance
	}
}

// appendAge appends an age as the last field of a message, unless it is unknown.
func appendAge(b []byte, age time.Duration) []byte {
	if age <= 0 {
		return b
	}
	return wire.AppendUvarint(b, uint64(age))
}

func readAge(r *wire.Reader) time.Duration {
	if r.Err() != nil || r.Len() == 0 {
		return 0
	}
	return time.Duration(min(r.Uvarint(), math.MaxInt64))
}
