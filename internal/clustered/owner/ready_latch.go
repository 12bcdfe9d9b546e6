package owner

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// The interval between two readiness checks is a fiftieth of the time that the node has been Up,
// within these bounds.
const checkMin, checkMax = 20 * time.Millisecond, time.Second

// announcement is the actor system extension that holds the latch which [WasReady] returns.
type announcement struct{ wasReady actor.Latch }

// WasReady returns a latch that opens when the node passes its readiness checks for the first time.
// The checks run in the background, because a check may wait for an actor.
func WasReady(cl ReadyNode) *actor.Latch {
	a, err := actor.Extension(cl.System(), func(sys *actor.System) (*announcement, error) {
		a := &announcement{}
		cl.Up().Notify(func() { a.checkAfter(cl, sys.Clock().Now(), 0) })
		return a, nil
	})
	if err != nil { // timed out while another goroutine was creating the extension
		return &actor.Latch{}
	}
	return &a.wasReady
}

func (a *announcement) checkAfter(cl ReadyNode, upAt time.Time, delay time.Duration) {
	sys := cl.System()
	sys.Clock().AfterFunc(delay, func() {
		if sys.Stopping() {
			return
		}
		sys.Executor().Go(func() {
			if checkReadiness(cl) {
				a.wasReady.Open()
				return
			}
			a.checkAfter(cl, upAt, min(max(sys.Clock().Now().Sub(upAt)/50, checkMin), checkMax))
		})
	})
}
