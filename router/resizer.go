package router

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Resizer is an option of [Pool] that adapts the number of routees to the load: [Resize] or
// [AdaptiveResizer].
type Resizer interface {
	Option
	check() error
	bounds() (lower, upper int)
	// first returns the initial size, given the requested one.
	first(n int) int
	// due returns how often to check the pool's size: after each given number of messages if that
	// is positive, and every d if d is positive.
	due() (messages int, d time.Duration)
	// start returns fresh resizer state. It is called each time that the router starts or restarts.
	start() decider
}

// decider is the state of a resizer during one incarnation of a router. decide returns the number
// of routees to add, or to remove if negative, within the resizer's bounds.
type decider interface {
	decide(now time.Time, loads []Load, received uint64, random *rand.Rand) int
}

// Resize is a [Resizer] that adds routees when all are busy, and removes some when few are.
type Resize struct {
	// Lower and Upper are the minimum and maximum number of routees. Defaults 1 and 10.
	Lower, Upper int
	// Queued is how many messages must wait in the mailbox of a working routee for it to
	// count as busy. Default 1. With a negative number, every working routee counts. With a
	// higher value the pool grows later.
	Queued int
	// RampUp is the fraction by which the pool grows when all routees are busy, rounded up.
	// Default 0.2.
	RampUp float64
	// BackoffBelow is the fraction of busy routees below which the pool shrinks. Default
	// 0.3. With a negative number it never shrinks.
	BackoffBelow float64
	// Backoff is the fraction by which the pool shrinks, rounded up. Default 0.1. With a
	// negative number it never shrinks.
	Backoff float64
	// Messages is the number of messages between two checks of the size. Default 10. A
	// higher value costs less but reacts later.
	Messages int
}

func (r Resize) apply(c *config) { c.resizers = append(c.resizers, r) }

func (r Resize) bounds() (int, int) { return cmp.Or(r.Lower, 1), cmp.Or(r.Upper, 10) }

func (r Resize) first(n int) int {
	lower, upper := r.bounds()
	return min(max(n, lower), upper)
}

func (r Resize) due() (int, time.Duration) { return cmp.Or(r.Messages, 10), 0 }

func (r Resize) check() error {
	if err := checkBounds("Resize", r); err != nil {
		return err
	}
	switch {
	case !(r.RampUp >= 0):
		return fmt.Errorf("Resize.RampUp is %v: must not be negative", r.RampUp)
	case !(r.BackoffBelow <= 1):
		return fmt.Errorf("Resize.BackoffBelow is %v: must be at most 1", r.BackoffBelow)
	case !(r.Backoff <= 1):
		return fmt.Errorf("Resize.Backoff is %v: must be at most 1", r.Backoff)
	case r.Messages < 0:
		return fmt.Errorf("Resize.Messages is %d: must not be negative", r.Messages)
	}
	return nil
}

func checkBounds(name string, r Resizer) error {
	lower, upper := r.bounds()
	if lower < 1 || upper < lower || upper > maxRoutees {
		return fmt.Errorf("%s.Lower and Upper are %d and %d: must be 1 <= Lower <= Upper <= %d", name, lower, upper, maxRoutees)
	}
	return nil
}

func (r Resize) start() decider { return r }

func (r Resize) pressure(loads []Load) int {
	queued, busy := cmp.Or(r.Queued, 1), 0
	for _, l := range loads {
		if l.Known && l.Busy && (queued < 0 || l.Waiting >= queued) {
			busy++
		}
	}
	return busy
}

// delta returns the desired change of size, regardless of the bounds. Routees whose load is
// unknown, such as those waiting for a restart, don't count.
func (r Resize) delta(busy, known, size int) int {
	change := 0
	if busy >= known && known > 0 {
		change += int(math.Ceil(cmp.Or(r.RampUp, 0.2) * float64(size)))
	}
	below, backoff := cmp.Or(r.BackoffBelow, 0.3), cmp.Or(r.Backoff, 0.1)
	if below > 0 && backoff > 0 && known > 0 && float64(busy)/float64(known) < below {
		change -= int(math.Ceil(backoff * float64(size)))
	}
	return change
}

func (r Resize) decide(_ time.Time, loads []Load, _ uint64, _ *rand.Rand) int {
	size, known := len(loads), 0
	for _, l := range loads {
		if l.Known {
			known++
		}
	}
	lower, upper := r.bounds()
	return min(max(size+r.delta(r.pressure(loads), known, size), lower), upper) - size
}

func (a *routerActor) loads() []Load {
	loads := make([]Load, a.members.len())
	for i, m := range a.members.all() {
		loads[i] = loadOf(m.ref)
	}
	return loads
}

// resize asks the resizer for a change and carries it out.
func (a *routerActor) resize(ctx *actor.Context) {
	a.ref.resizing.Store(false)
	if a.decider == nil {
		return
	}
	change := a.decider.decide(ctx.Now(), a.loads(), a.ref.received.Load(), a.ref.random)
	if lower, _ := a.cfg.resizer.bounds(); a.members.len() < lower {
		a.refill(ctx)
		return
	}
	if change > 0 {
		if a.ref.respawn.remaining(ctx.Now()) > 0 {
			return // routees have died recently, so wait for the backoff
		}
		a.ref.respawn.spawned(ctx.Now())
	}
	if change != 0 {
		ctx.Log().Debug().Int("size", a.members.len()).Int("change", change).Msg("pool resized")
		a.grow(ctx, change)
	}
}
