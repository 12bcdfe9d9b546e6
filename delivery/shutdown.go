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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

const (
	// recallWait is how long a leaving node waits for the answers to the recalls of its durable
	// producers. A consumer answers when it has confirmed its current message.
	recallWait = time.Second
	// releaseAfter is how long after the start of the last shutdown phase the remaining producers
	// are stopped directly.
	releaseAfter = time.Second
)

// producers tracks the running producers of an actor system, so that one set of shutdown tasks can
// serve all of them.
type producers struct {
	sys *actor.System

	mu      sync.Mutex
	running map[*controller]uint64 // running producers, each with its rank in start order
	started uint64
	lost    loss
}

// loss counts the accepted messages that producers have lost since the system began to stop.
type loss struct {
	messages, producers int
	first               string // path of the first of those producers
}

func producersOf(sys *actor.System) (*producers, error) {
	return actor.Extension(sys, func(sys *actor.System) (*producers, error) {
		p := &producers{sys: sys, running: map[*controller]uint64{}}
		d := &drain{sys: sys, producers: p}
		_, errBegin := transit.AddStopTask(sys, actor.PhaseBeforeClusterShutdown, "finish reliable deliveries", d.begin)
		_, errExtend := transit.AddStopTask(sys, actor.PhaseClusterShardingRegion, "finish slow reliable deliveries", d.extend)
		err := errors.Join(
			errBegin, errExtend,
			component.BeforeExit(sys, "recall the messages of durable producers", p.recall),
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

// recall is the shutdown task in which durable producers take back the messages that their consumers
// haven't begun, and store the last confirmations. Otherwise the consumers would handle those messages
// both now and after the restart. It runs as late as possible, because singletons and workers may wait
// for confirmations until they have stopped.
func (p *producers) recall(ctx context.Context) error {
	durable := slices.DeleteFunc(p.all(), func(c *controller) bool { return c.queue == nil })
	for _, c := range durable {
		c.recall()
	}
	// The wait only avoids duplicates, so it leaves time for the node's removal in the same phase.
	clock, budget := p.sys.Clock(), access.System(p.sys).Budget
	began := clock.Now()
	wait := budget.Allow(began, p.sys.PhaseTimeout(actor.PhaseClusterExitingDone)) / 4
	end := began.Add(budget.AllowBeforeDeadline(began, began, min(wait, recallWait)))
	for _, c := range durable {
		if !await.Within(ctx, p.sys, &c.recalled, end.Sub(clock.Now())) {
			break
		}
	}
	return nil
}

// recall makes the consumers drop the messages that they haven't begun; see controller.recalled.
func (c *controller) recall() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.core.Recall()
		c.wake()
	}
}

// noteLost makes the error of [actor.System.Stop] count n accepted messages that the producer at path
// has lost. It does nothing if the system isn't stopping.
func (p *producers) noteLost(path string, n int) {
	if n == 0 || !p.sys.Stopping() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lost = loss{messages: p.lost.messages + n, producers: p.lost.producers + 1, first: cmp.Or(p.lost.first, path)}
	whose := "producer " + p.lost.first
	if p.lost.producers > 1 {
		whose = fmt.Sprintf("%d producers, such as %s,", p.lost.producers, p.lost.first)
	}
	access.System(p.sys).Budget.SetCutOff("reliable delivery", fmt.Sprintf(
		"%d messages of %s that are neither confirmed nor stored (a Durable producer keeps its messages for the next start)", p.lost.messages, whose))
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
