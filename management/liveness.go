package management

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// stuckAfter is how long the liveness probe's ask may go unanswered before the process is reported
// as dead. It is long enough that high load alone shouldn't trigger it, because restarting a busy
// node would add load to the other nodes.
const stuckAfter = 10 * time.Second

// livenessProbe checks that actors are still being scheduled, by sending an ask to the otherwise
// idle /user guardian actor.
type livenessProbe struct {
	sys *actor.System
	ask func(context.Context) error

	mu    sync.Mutex
	asked time.Time // start time of the pending ask; zero if none is pending
}

func newLivenessProbe(sys *actor.System) *livenessProbe {
	return &livenessProbe{sys: sys, ask: func(ctx context.Context) error {
		_, err := actor.AskAs[actor.ActorIdentity](ctx, sys.RefAt("", "/user"), actor.Identify{})
		return err
	}}
}

// check returns an error if the probe's ask has been pending for longer than stuckAfter. If no ask
// is pending, it starts one in the background. It doesn't block.
func (p *livenessProbe) check(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.sys.Clock().Now()
	if p.sys.Stopping() {
		return nil // the guardian may have stopped already
	}
	if p.asked.IsZero() {
		p.asked = now
		p.sys.Executor().Go(p.wait)
		return nil
	}
	if waits := now.Sub(p.asked); waits > stuckAfter {
		return fmt.Errorf("no actor has had a turn for %v", waits.Round(time.Second))
	}
	return nil
}

// wait sends the probe's ask, and repeats it after each timeout until it is answered or fails for
// another reason, such as a shutdown. It then marks the ask as no longer pending.
func (p *livenessProbe) wait() {
	// The ask has the system's default timeout, which runs on the system's clock. A deadline in real
	// time may always lie in the past of that clock, and this loop would then never block.
	for late := true; late; {
		late = errors.Is(p.ask(context.Background()), context.DeadlineExceeded)
	}
	p.mu.Lock()
	p.asked = time.Time{}
	p.mu.Unlock()
}
