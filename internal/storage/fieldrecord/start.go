package fieldrecord

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/storage/fields"
)

// startWait is how long a starting node waits for its journals.
const startWait = 2 * time.Second

// Checks holds the checks of a node. Only the goroutine that starts the node may use it.
type Checks struct {
	life    context.Context
	sys     *actor.System
	layouts fields.Index
	all     []*check
	// isLate is set once a journal hasn't answered in time. The start then waits no more, because it would
	// otherwise take startWait for each entity type.
	isLate bool
}

// NewChecks returns the checks of a node whose context is life.
func NewChecks(life context.Context, sys *actor.System) *Checks { return &Checks{life: life, sys: sys} }

// Add returns an error if a field of s may have been renamed. Call it before the actors of s can start.
// It records nothing, because the setup may still fail, and this release would then never have run.
func (cs *Checks) Add(s Subject) error {
	c := &check{Subject: s, sys: cs.sys, layouts: &cs.layouts}
	if err := component.Put[component.FieldCheck](cs.sys, s.checkName(), c.beforeRead); err != nil {
		return err
	}
	cs.run([]*check{c}, compares)
	if refusal := c.refusal.Load(); refusal != nil {
		return *refusal
	}
	cs.all = append(cs.all, c)
	return nil
}

// Finish records the types of all subjects. Call it after the setup. It compares them again, because the
// setup may have registered further types, and another release may have started meanwhile.
func (cs *Checks) Finish() error {
	cs.run(cs.all, compares|accepts|records)
	var errs []error
	for _, c := range cs.all {
		if refusal := c.refusal.Load(); refusal != nil {
			errs = append(errs, fmt.Errorf("%s: %w", c.label(), *refusal))
		}
	}
	return errors.Join(errs...)
}

// run makes one attempt for each of checks, and waits for at most startWait. The attempts have their own
// goroutines, so that even a journal that ignores its context can't hold up the start. Whatever they don't
// achieve is left to check.beforeRead.
func (cs *Checks) run(checks []*check, steps steps) {
	if cs.isLate || len(checks) == 0 {
		return
	}
	ctx, cancel := await.Limit(cs.life, cs.sys, startWait)
	defer cancel()
	done := make([]actor.Latch, len(checks))
	for i, c := range checks {
		cs.sys.Executor().Go(func() {
			defer done[i].Open()
			_ = c.attempt(ctx, steps) // the store reports its own outage
		})
	}
	for i := range done {
		_ = cs.sys.Wait(ctx, &done[i]) // ctx is examined below
	}
	cs.isLate = ctx.Err() != nil
}
