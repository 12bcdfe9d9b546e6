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
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Check is a named condition. Run returns an error if the condition isn't met.
type Check struct {
	Name string
	Run  func(context.Context) error
}

// Failure is a check that has failed.
type Failure struct{ Name, Reason string }

// Failed returns the failure of a check, with the reason in one line.
func Failed(name string, err error) Failure {
	return Failure{name, strings.ReplaceAll(fmt.Sprint(err), "\n", "; ")} // fmt survives an Error method that panics
}

// Describe returns failures with their reasons, in one line.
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
	running chan struct{} // closes when the current run ends; nil: there is none
	latest  []Failure
}

// NewProbe returns a probe whose checks may take timeout together.
func NewProbe(timeout time.Duration, checks ...Check) *Probe {
	return &Probe{checks: checks, timeout: timeout}
}

// Run runs all checks concurrently, and returns those that fail. Concurrent callers share one run,
// so the end of ctx doesn't end it.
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

// Call calls a function of the program, which may panic, end its goroutine or never return. It
// stops waiting when ctx ends.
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
