package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// A shard whose lease has ended moves without a hand-off, so other nodes send to its new host while their earlier
// messages are still on the way to this node. Forwarding those messages would reorder them, so they are dropped, as if
// this node had crashed. The messages of this node keep their order, and follow the shard unless they had reached it.

// leaseLossWindow is how long such messages may still arrive: a node that is cut off for longer is downed.
const leaseLossWindow = 15 * time.Second

// leaseLoss is the end of the lease under which this node has last hosted a shard. The zero value says that there was none.
type leaseLoss struct {
	at       time.Time
	homeless bool // the route hasn't led to another node since then
}

// lasts reports whether the route must not forward the messages that arrive from other nodes.
func (f leaseLoss) lasts(clock actor.Clock) bool {
	return !f.at.IsZero() && clock.Now().Sub(f.at) < leaseLossWindow
}
