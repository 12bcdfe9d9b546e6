package savina

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// timeLimit turns a lost message into an error instead of an endless wait.
	timeLimit = time.Minute
	// failureCheckInterval is how often Run checks whether an actor has failed. Polling lets the
	// actors keep the default supervision, whose cost is part of the measurement.
	failureCheckInterval = 100 * time.Millisecond
)

// Sample is the outcome of running a workload once.
type Sample struct {
	// Elapsed is the time from the first spawn until all actors of the workload have stopped.
	Elapsed time.Duration
	// Retries is how often a request was refused or postponed, which depends on the scheduling of
	// the actors. Only philosophers, barber and banking have retries.
	Retries int
}

// Run runs the workload once in sys, with the size n, which must be at least 1. It returns an error
// if the result is wrong, if any actor of sys fails, or if there is no result within a minute.
// After an error, actors may still be running, so stop sys.
func (w Workload) Run(sys *actor.System, n int) (Sample, error) {
	want, failuresBefore := w.want(n), sys.Failures()
	done := make(chan result, 1)
	runtime.GC() // Otherwise this sample would pay for the garbage of the previous one.
	begun := time.Now()
	top, err := actor.SpawnTyped(sys, "", func() receiver { return &root{workload: w, n: n, done: done} })
	if err != nil {
		return Sample{}, err
	}
	top.Tell(start{})
	got, err := awaitResult(sys, done, failuresBefore)
	elapsed := time.Since(begun)
	if err != nil {
		return Sample{}, err
	}
	if got.value != want {
		return Sample{}, fmt.Errorf("the result is %d, but should be %d", got.value, want)
	}
	return Sample{Elapsed: elapsed, Retries: got.retries}, nil
}

// awaitResult waits for the result on done. It returns an error if the number of failures in sys
// rises above failuresBefore, or after timeLimit.
func awaitResult(sys *actor.System, done <-chan result, failuresBefore uint64) (result, error) {
	failure := func() error {
		if sys.Failures() == failuresBefore {
			return nil
		}
		recent := sys.RecentFailures()
		if len(recent) == 0 {
			return errors.New("an actor has failed")
		}
		last := recent[len(recent)-1]
		return fmt.Errorf("the actor %s has failed: %w", last.Path, last.Err)
	}
	check, limit := time.Tick(failureCheckInterval), time.After(timeLimit)
	for {
		select {
		case got := <-done:
			return got, failure()
		case <-check:
			if err := failure(); err != nil {
				return result{}, err
			}
		case <-limit:
			return result{}, fmt.Errorf("no result after %v", timeLimit)
		}
	}
}

// root is the parent of a workload's actors. It adds up their results, and then stops them all by
// stopping itself.
type root struct {
	workload Workload
	n        int
	missing  int // number of results that have not arrived yet
	sum      result
	done     chan<- result
}

func (r *root) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case start:
		r.missing = r.workload.start(ctx, r.n)
	case result:
		r.sum.value += m.value
		r.sum.retries += m.retries
		r.missing--
		if r.missing == 0 {
			ctx.Stop(ctx.Self())
		}
	}
}

// PostStop runs after all children have stopped, so the measured time includes stopping them.
func (r *root) PostStop(*actor.Context) {
	// A root that has failed and restarted may stop twice, and nobody receives the second sum.
	select {
	case r.done <- r.sum:
	default:
	}
}
