package flow

import (
	"errors"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Outcome is how a stream has ended.
type Outcome uint8

// The ways in which a stream can end.
const (
	Completed Outcome = iota
	Canceled
	Interrupted
	Expired
	Failed
	Outcomes // number of Outcome values
)

// String returns the outcome as the value of a metric's label.
func (o Outcome) String() string {
	return [...]string{"completed", "canceled", "interrupted", "expired", "failed"}[o]
}

// OutcomeOf returns the outcome of a stream that has ended with err.
func OutcomeOf(err error) Outcome {
	switch {
	case err == nil:
		return Completed
	case errors.Is(err, ErrCanceled):
		return Canceled
	case errors.Is(err, ErrInterrupted):
		return Interrupted
	case errors.Is(err, ErrExpired):
		return Expired
	}
	return Failed
}

// SideStats holds the counters for either all stream producers or all stream consumers of a system.
type SideStats struct {
	Open     atomic.Int64
	Elements atomic.Uint64
	Ended    [Outcomes]atomic.Uint64
}

// Stats holds the stream counters of a system, for metrics.
type Stats struct {
	Producers, Consumers SideStats
	// Resent counts retransmitted batches.
	Resent atomic.Uint64
}

// StatsOf returns the stream counters of sys.
func StatsOf(sys *actor.System) (*Stats, error) {
	return actor.Extension(sys, func(*actor.System) (*Stats, error) { return &Stats{}, nil })
}
