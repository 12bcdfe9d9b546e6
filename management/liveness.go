package management

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// stuckAfter is how long no actor may have had a turn before the process counts as dead. It is
// longer than any load explains, because a restart makes the load of the other nodes worse.
const stuckAfter = 10 * time.Second

// livenessProbe finds out whether actors still get turns: it asks one that does nothing else.
type livenessProbe struct {
	sys *actor.System
	ask func(context.Context) error

	mu    sync.Mutex
	asked time.Time // of the pending ask; zero: there is none
}

func newLivenessProbe(sys *actor.System) *livenessProbe {
	return &livenessProbe{sys: sys, ask: func(ctx context.Context) error {
		_, err := actor.AskAs[actor.ActorIdentity](ctx, sys.RefAt("", "/user"), actor.Identify{})
		return err
	}}
}

// check returns an error if the pending ask has waited for too long. It doesn't block.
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

// wait asks until there is an answer, or the system has stopped.
func (p *livenessProbe) wait() {
	for late := true; late; {
		ctx, cancel := context.WithTimeout(context.Background(), stuckAfter)
		late = errors.Is(p.ask(ctx), context.DeadlineExceeded)
		cancel()
	}
	p.mu.Lock()
	p.asked = time.Time{}
	p.mu.Unlock()
}
