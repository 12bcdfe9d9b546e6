package shutdown

import (
	"time"

	"github.com/rs/zerolog"
)

// System provides a [Coordinator] with the log, the clock and the executor of its actor system.
type System interface {
	Log() *zerolog.Logger

	// Now and AfterFunc call the methods of the system's actor.Clock.
	Now() time.Time
	AfterFunc(d time.Duration, f func()) Timer

	// Go and Wait call the methods of the system's actor.Executor.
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

// Timer is a timer that can be cancelled. actor.Timer implements it.
type Timer interface{ Stop() bool }

// Latch is a one-time signal. *actor.Latch implements it.
type Latch interface {
	Open() bool
	IsOpen() bool
	Notify(f func())
}
