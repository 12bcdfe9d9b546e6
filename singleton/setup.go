package singleton

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// setup is the part of a manager that outlives a restart of its actor.
type setup struct {
	name       string
	core       *core.Core // a restarted manager must continue to count its instances
	bufferMax  int
	connection remote.Config // in force
	maxStop    time.Duration
	silence    time.Duration // how long a hand-over waits at least for a node that doesn't answer
	lease      *owner.Client // nil: no lease needed
	// epoch is the epoch of the instance on this node; nil if there is none.
	epoch     atomic.Pointer[actor.Epoch]
	diagnosis diagnosis
	front     front
	absence   absence
	balancer  *balancer // nil: the instance stays on the oldest host
	factory   func(epoch actor.Epoch) incarnation
	options   []actor.SpawnOption
	subscribe func(self actor.PID)
}
