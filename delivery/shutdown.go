package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

const (
	// maxStall is the minimum time that a stopping system waits for producers that make no
	// progress. It allows for a busy consumer, which reports its confirmations after two ticks at
	// the latest.
	maxStall = 2500 * time.Millisecond
	// releaseAfter is how long after the start of the last shutdown phase the remaining producers
	// are stopped directly.
	releaseAfter = time.Second
	// progressEvery is how often a stopping system counts the producers' outstanding messages.
	progressEvery = 10 * time.Millisecond
)

// producers tracks the running producers of an actor system, so that one set of shutdown tasks can
// serve all of them.
type producers struct {
	sys *actor.System

	mu      sync.Mutex
	running map[*controller]uint64 // running producers, each with its rank in start order
	started uint64
}

func producersOf(sys *actor.System) (*producers, error) {
	return actor.Extension(sys, func(sys *actor.System) (*producers, error) {
		p := &producers{sys: sys, running: map[*controller]uint64{}}
		err := errors.Join(
			sys.OnStop(actor.PhaseBeforeClusterShutdown, "finish reliable deliveries", p.finish),
			sys.OnStop(actor.PhaseActorSystemTerminate, "release the senders of producers", p.releaseSenders),
		)
		if errors.Is(err, actor.ErrStopped) {
			err = nil // the first producer starts during the shutdown, and misses the phases that have begun
		}
		return p, err
	})
}

func (p *producers) add(c *controller) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.started++
	p.running[c] = p.started
}

func (p *producers) remove(c *controller) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.running, c)
}

func (p *producers) all() []*controller {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Keys(p.running), func(a, b *controller) int { return cmp.Compare(p.running[a], p.running[b]) })
}

// finish is the shutdown task that waits until the messages accepted so far are confirmed or
// stored. It gives up if their number stops falling. Messages that are accepted later don't prolong
// the wait.
func (p *producers) finish(ctx context.Context) error {
	all := p.all()
	lastIDs := make([]uint64, len(all))
	for i, c := range all {
		c.mu.Lock()
		lastIDs[i] = c.core.LastID()
		c.mu.Unlock()
	}
	remaining := func() (n uint64) {
		for i, c := range all {
			n += uint64(c.volatile(lastIDs[i]))
		}
		return n
	}
	outcome := transit.Await(ctx, p.sys, transit.Transfer{
		What: "the messages of producers", IsDone: func() bool { return remaining() == 0 },
		Progress: remaining, Stall: maxStall, CheckEvery: progressEvery,
	})
	if outcome == transit.OutOfTime {
		return fmt.Errorf("%d messages aren't confirmed: %w", remaining(), actor.ErrTimeout)
	}
	return nil // the producers report what remains when they stop
}

// releaseSenders is the shutdown task that stops any producers that are still running after
// releaseAfter, which unblocks their senders. Without it, an actor that is blocked on its own child
// producer could never stop, and so would never stop that child.
func (p *producers) releaseSenders(context.Context) error {
	timer := p.sys.Clock().AfterFunc(releaseAfter, func() {
		for _, c := range p.all() {
			p.sys.StopActor(c.pid)
		}
	})
	p.sys.Stopped().Notify(func() { timer.Stop() })
	return nil
}

// volatile returns how many messages with IDs up to lastID are neither confirmed nor stored, and
// would be lost if the producer stopped now.
func (c *controller) volatile(lastID uint64) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return 0
	}
	for _, i := range c.core.Unconfirmed() {
		if i.ID <= lastID && (c.queue == nil || i.ID > c.queue.last) {
			n++
		}
	}
	return n
}
