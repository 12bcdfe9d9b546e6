package membership

import (
	"math"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// ageTolerance is the error allowed for when the ages of two clusters are compared. Ages are
// imprecise because they omit the latency of the messages that carried them.
const ageTolerance = 5 * time.Second

// age returns the time since the cluster was formed, or 0 if that is unknown because the node has
// joined through a member of release 0.3. Members pass on this duration, so their clocks needn't
// agree.
func (c *Core) age() time.Duration {
	if c.formed.IsZero() {
		return 0
	}
	return max(c.now.Sub(c.formed), 1)
}

// isYounger reports whether this cluster was formed after another cluster, given the other's
// creation stamp and age. If the ages are close or unknown, the stamps decide. The cluster with the
// later stamp uses a wider tolerance for "close", so that when both clusters run this comparison,
// at least one concludes that it is the younger.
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

// appendAge appends an age as the last field of a message, unless it is unknown. Release 0.3
// ignores the field.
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
