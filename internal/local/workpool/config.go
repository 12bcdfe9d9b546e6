package workpool

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Config makes a pool or a group of package router take part in the protocol. Embed Config in a router.Option.
type Config struct {
	// Name is the name of the workers.
	Name string
	// ToFreeWorker replaces the router's logic: a job goes to a free worker, and a key chooses the worker.
	ToFreeWorker bool
	// Proven opens when the node of a pool has been ready.
	Proven *actor.Latch
	// Closing opens when the node of a pool leaves, and has no time for further jobs. If it is nil, the pool gets no jobs
	// once its node leaves.
	Closing *actor.Latch
	// FinishTime returns how long a pool has for its jobs if Closing opens now. It may be nil.
	FinishTime func() time.Duration
	// Attach gets the backlog of a pool that has a shared queue, before the pool's spawn returns. It may be nil, and needs FinishTime.
	Attach func(Backlog)
	// IsLeaving tells a group whether the node of a pool is leaving gracefully, and is reachable. It may be nil.
	IsLeaving func(pool actor.PID) bool
	// Suspicion tells a group which nodes don't answer. It may be nil.
	Suspicion Suspicion
}

// Suspicion is the source of [Suspects].
type Suspicion interface {
	// Subscribe sends a router the current suspects, and every change.
	Subscribe(router actor.PID)
}

// Suspects is the message that names the nodes that don't answer.
type Suspects interface {
	// HasNodeOf reports whether a pool is on such a node.
	HasNodeOf(pool actor.PID) bool
}

// Backlog is the shared queue of a pool, for the stop task of the pool's node. The methods are safe for concurrent use.
type Backlog interface {
	// State returns what the pool would report now.
	State() (Fitness, Load)
	// HandOver passes the waiting jobs without a key to a router on this node, if that router has working pools, and only
	// on other nodes. The latch opens when the jobs have been sent, or if they stay; sent counts the jobs.
	HandOver(routerPath string) (done *actor.Latch, sent func() uint64)
}

// Option is a router.Option that embeds a [Config].
type Option interface{ WorkPool() Config }

// WorkPool implements [Option].
func (c Config) WorkPool() Config { return c }
