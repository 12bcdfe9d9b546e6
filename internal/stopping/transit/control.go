package transit

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
)

// ControlReceipts is the function that remoting registers as a system extension in order to
// implement [ControlReceipt].
type ControlReceipts func(addrs []string) *actor.Latch

// ControlReceipt returns a latch that opens when each of the nodes has read the control messages
// sent so far, or has no control connection any more. The result is nil if the system has no
// remoting.
func ControlReceipt(sys *actor.System, addrs []string) *actor.Latch {
	receipt, err := actor.Extension(sys, func(*actor.System) (ControlReceipts, error) { return nil, errors.ErrUnsupported })
	if err != nil {
		return nil
	}
	return receipt(addrs)
}
