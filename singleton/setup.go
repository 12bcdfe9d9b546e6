package singleton

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// setup is the part of a manager that outlives a restart of its actor.
type setup struct {
	name string
	// core is the protocol state. It survives restarts of the manager, because epochs are derived
	// from its count of started instances.
	core       *core.Core
	bufferMax  int
	connection remote.Config // effective settings of the node's connections
	maxStop    time.Duration
	silence    time.Duration // minimum time that a hand-over waits for an unresponsive node
	lease      *owner.Client // client for the singleton's lease; nil without Config.Lease
	// epoch is the epoch of the instance on this node; nil if there is none.
	epoch     atomic.Pointer[actor.Epoch]
	diagnosis diagnosis
	front     front
	absence   absence
	// balancer moves the instance to less loaded hosts. It is nil for ordinary singletons, which
	// stay on the oldest host.
	balancer  *balancer
	factory   func(epoch actor.Epoch) incarnation
	options   []actor.SpawnOption
	subscribe func(self actor.PID)
}

// successorTimeout returns how long a leaving node keeps messages for a next host that doesn't
// respond. With the default settings it is about 20 s, which is enough for the cluster to detect,
// down and replace a dead host.
func (s *setup) successorTimeout() time.Duration { return 5 * max(s.silence, s.core.Retry) }

// beforeDeadline limits a leaving node's wait for an instance, which began at since.
// That instance may never start, for example if the next host runs a version of the program that
// lacks the singleton. The wait must not use up the time that the caller of actor.System.Stop has
// allowed for stopping the program's own actors.
func beforeDeadline(ctx *actor.Context, since time.Time, timeout time.Duration) time.Duration {
	return access.System(ctx.System()).Budget.AllowBeforeDeadline(ctx.Now(), since, timeout)
}
