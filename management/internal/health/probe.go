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
	checks  []Check
	timeout time.Duration

	mu      sync.Mutex
	running chan struct{} // closed when the checks finish; nil if they aren't running
	latest  []Failure
}

// NewProbe returns a probe that runs checks concurrently, with the given timeout for each run.
func NewProbe(timeout time.Duration, checks ...Check) *Probe {
	return &Probe{checks: checks, timeout: timeout}
}

// Run runs all checks concurrently, and returns the failures. Concurrent callers share one run, so
// cancelling ctx doesn't interrupt the checks; only the probe's timeout does.
func (p *Probe) Run(ctx context.Context) []Failure {
	p.mu.Lock()
	if running := p.running; running != nil {
		p.mu.Unlock()
		<-running
		return p.Latest()
	}
	p.running = make(chan struct{})
	p.mu.Unlock()

	failures := p.runChecks(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.running)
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
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.timeout)
	defer cancel()
	errs := make([]error, len(p.checks))
	var all sync.WaitGroup
	for i, c := range p.checks {
		all.Go(func() {
			_, errs[i] = Call(ctx, func() (struct{}, error) { return struct{}{}, c.Run(ctx) })
		})
	}
	all.Wait()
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
func Call[T any](ctx context.Context, f func() (T, error)) (T, error) {
	var value, none T
	done := make(chan error, 1)
	go func() {
		err := errors.New("the function ended its goroutine")
		defer func() { done <- err }()
		defer contain.Panic(func(p *actor.PanicError) { err = errors.New(p.Error()) })
		value, err = f()
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
