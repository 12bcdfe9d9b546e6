package testkit_test

import (
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

// courier lets a child deliver each parcel, and tells the office if that takes too long.
type courier struct{ office actor.PID }

type parcel struct{ To string }

type late struct{ To string }

func (c *courier) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case parcel:
		rider, err := ctx.Spawn(m.To, actor.Of[courier])
		if err != nil {
			ctx.Fail(err)
			return
		}
		ctx.Watch(rider)
		ctx.Tell(rider, m)
		ctx.AfterKey(m.To, time.Hour, late(m))
	case late:
		ctx.Tell(c.office, m)
	case actor.Terminated:
		ctx.CancelTimers()
	}
}

// TestCourier tests an actor in isolation. The harness records the actor's effects, such as spawns
// and sends, as values that the test compares.
func TestCourier(t *testing.T) {
	s := testkit.NewHarness(t, func() actor.Actor { return &courier{} })
	did := s.Run(parcel{"Ada"})

	rider := s.Child("Ada")
	testkit.ExpectEffects(t, did,
		testkit.Spawned{Name: "Ada", Ref: rider.PID()},
		testkit.Watched{Who: rider.PID()},
		testkit.Told{To: rider.PID(), Message: parcel{"Ada"}},
		testkit.TimerScheduled{Schedule: actor.Schedule{Key: "Ada", First: time.Hour}, Message: late{"Ada"}},
	)
	rider.Expect(parcel{"Ada"})

	testkit.ExpectEffects(t, rider.Stop(), testkit.TimerCancelled{Key: "Ada", Message: late{"Ada"}})
	testkit.ExpectEffects(t, s.Advance(2*time.Hour)) // the timer is cancelled, so nothing happens
}
