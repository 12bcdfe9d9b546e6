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
	// recallWait is how long a stopping node waits for the answers to the recalls of its durable
	// producers. A consumer answers when it has confirmed its current message.
	recallWait = time.Second
	// releaseAfter is how long after the start of the last shutdown phase the remaining producers
	// are stopped directly.
	releaseAfter = time.Second
)

// producers tracks the running producers of an actor system, so that one set of shutdown tasks can
// serve all of them.
type producers struct {
	sys    *actor.System
	blocks sync.Pool // holds each *block that has unused parts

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
		p.blocks.New = func() any { return &block{} }
		d := &drain{sys: sys, producers: p}
		_, errBegin := transit.AddStopTask(sys, actor.PhaseBeforeClusterShutdown, "finish reliable deliveries", d.begin)
		_, errExtend := transit.AddStopTask(sys, actor.PhaseClusterShardingRegion, "finish slow reliable deliveries", d.extend)
		err := errors.Join(
			errBegin, errExtend,
			component.BeforeExit(sys, "recall stored messages from other nodes", p.recallFrom(isRemote)),
			sys.OnStop(actor.PhaseActorSystemTerminate, "recall stored messages", p.recallFrom(isAny)),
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

// recallFrom returns a shutdown task in which durable producers take back the messages that the matching
// consumers haven't begun, and store the last confirmations. Otherwise the consumers would handle those
// messages both now and after the restart. The task runs as late as those consumers can be reached,
// because singletons, workers and the program's tasks may wait for confirmations until then.
func (p *producers) recallFrom(match func(consumer actor.PID) bool) func(context.Context) error {
	return func(ctx context.Context) error {
		var answers []*actor.Latch
		for _, c := range p.all() {
			if answered := c.recall(match); answered != nil {
				answers = append(answers, answered)
			}
		}
		if component.IsOutsideCluster(p.sys) {
			return nil // a downed node must stop at once
		}
		// The wait only avoids duplicates, so it leaves most of the phase to other work.
		clock, budget := p.sys.Clock(), access.System(p.sys).Budget
		began := clock.Now()
		wait := min(recallWait, budget.Allow(began, budget.Stage().Timeout)/4)
		end := began.Add(budget.AllowBeforeDeadline(began, began, wait))
		for _, answered := range answers {
			if !await.Within(ctx, p.sys, answered, end.Sub(clock.Now())) {
				break
			}
		}
		return nil
	}
}

func isAny(actor.PID) bool { return true }

// recall makes the matching consumers drop the messages that they haven't begun. It returns
// controller.recalled, or nil if the producer isn't durable or has stopped.
func (c *controller) recall(match func(consumer actor.PID) bool) *actor.Latch {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queue == nil || c.ended {
		return nil
	}
	c.core.Recall(match)
	c.recalled = &actor.Latch{}
	c.wake()
	return c.recalled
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
	access.System(p.sys).Budget.SetCutOff(drainName, fmt.Sprintf(
		"%d messages of %s that are neither confirmed nor stored (only a Durable producer stores its messages)", p.lost.messages, whose))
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
