package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// Check is a named condition. Run returns an error if the condition isn't met.
type Check struct {
	Name string
	Run  func(context.Context) error
}

// Failure is a check that has failed.
type Failure struct{ Name, Reason string }

// Failed returns the Failure of the check name, with the text of err joined into one line.
func Failed(name string, err error) Failure {
	return Failure{name, strings.ReplaceAll(fmt.Sprint(err), "\n", "; ")} // fmt survives an Error method that panics
}

// Describe formats the names and reasons of the failures as one line.
func Describe(all []Failure) string {
	var texts []string
	for _, f := range all {
		texts = append(texts, f.Name+": "+f.Reason)
	}
	return strings.Join(texts, "; ")
}

// Probe is a set of checks with their latest result.
type Probe struct {
	sys     *actor.System
	checks  []Check
	timeout time.Duration

	mu      sync.Mutex
	running *actor.Latch // opens when the checks finish; nil if they aren't running
	latest  []Failure
}

// NewProbe returns a probe that runs checks concurrently, with the given timeout for each run.
func NewProbe(sys *actor.System, timeout time.Duration, checks ...Check) *Probe {
	return &Probe{sys: sys, checks: checks, timeout: timeout}
}

// Run runs all checks concurrently, and returns the failures. Concurrent callers share one run, so
// cancelling ctx doesn't interrupt the checks; only the probe's timeout does.
func (p *Probe) Run(ctx context.Context) []Failure {
	p.mu.Lock()
	if running := p.running; running != nil {
		p.mu.Unlock()
		sched.Join(p.sys, running)
		return p.Latest()
	}
	p.running = new(actor.Latch)
	p.mu.Unlock()

	failures := p.runChecks(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running.Open()
	p.running, p.latest = nil, failures
	return slices.Clone(failures)
}

// Latest returns the failures of the last run. It doesn't block.
func (p *Probe) Latest() []Failure {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.latest)
}

func (p *Probe) runChecks(ctx context.Context) (failures []Failure) {
	ctx, cancel := sched.WithTimeout(context.WithoutCancel(ctx), p.sys, p.timeout)
	defer cancel()
	errs := make([]error, len(p.checks))
	sched.Each(p.sys, len(p.checks), func(i int) {
		_, errs[i] = Call(ctx, p.sys, func() (struct{}, error) { return struct{}{}, p.checks[i].Run(ctx) })
	})
	for i, err := range errs {
		if err != nil {
			failures = append(failures, Failed(p.checks[i].Name, err))
		}
	}
	return failures
}

// Call runs the application function f on a separate goroutine and returns its result. It returns
// an error if f panics or calls runtime.Goexit. If ctx is done first, it returns ctx.Err() and
// leaves f running.
func Call[T any](ctx context.Context, sys *actor.System, f func() (T, error)) (T, error) {
	var value, none T
	err := errors.New("the function ended its goroutine")
	done := sched.Go(sys, func() {
		defer contain.Panic(func(p *actor.PanicError) { err = errors.New(p.Error()) })
		value, err = f()
	})
	if !sched.Wait(ctx, sys, done) {
		return none, ctx.Err()
	}
	return value, err
}
