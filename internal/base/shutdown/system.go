package shutdown

import (
	"time"

	"github.com/rs/zerolog"
)

// System is what a [Coordinator] needs from its actor system.
type System interface {
	Log() *zerolog.Logger

	// Now and AfterFunc are those of actor.Clock.
	Now() time.Time
	AfterFunc(d time.Duration, f func()) Timer

	// Go and Wait are those of actor.Executor.
	Go(f func())
	Wait(l Latch)
	NewLatch() Latch

	// Contain runs a task, and turns a panic into an error.
	Contain(f func() error) error
	// TimedOut returns an actor.ErrTimeout.
	TimedOut(after time.Duration) error
	// StopActors begins to stop the actors.
	StopActors()
}

// Timer is an actor.Timer.
type Timer interface{ Stop() bool }

// Latch is an *actor.Latch.
type Latch interface {
	Open() bool
	IsOpen() bool
	Notify(f func())
}
