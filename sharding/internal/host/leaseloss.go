package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// leaseLoss records that this node stopped hosting a shard because its lease expired. The zero value
// means that this hasn't happened.
//
// Such a shard moves without a hand-off, so other nodes send to its new host while their earlier
// messages are still on the way to this node. Forwarding those would reorder them, so they are
// dropped, as if this node had crashed. This node's own messages keep their order, and follow the
// shard unless they had already reached it.
type leaseLoss struct {
	at       time.Time
	homeless bool // set until the route opens to another node
}

// leaseLossWindow is how long after the loss of a lease outdated messages may still arrive. A node
// that is cut off for longer is downed.
const leaseLossWindow = 15 * time.Second

// isRecent reports whether messages from other nodes must still be dropped instead of forwarded.
func (l leaseLoss) isRecent(clock actor.Clock) bool {
	return !l.at.IsZero() && clock.Now().Sub(l.at) < leaseLossWindow
}
