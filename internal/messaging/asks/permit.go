package asks

import (
	"reflect"
	"sync"
)

// PermitClass identifies the asks that share a limit.
type PermitClass struct {
	Name    string
	Request reflect.Type // type of the class's requests; nil if the class has a name
}

// String returns the name of the class, or the type of its requests.
func (c PermitClass) String() string {
	if c.Request != nil {
		return c.Request.String()
	}
	return c.Name
}

// PermitTable counts a node's outstanding permits by class. The zero value is ready for use, and a
// PermitTable is safe for concurrent use.
type PermitTable struct {
	mu    sync.Mutex
	taken map[PermitClass]int
}

// Permit counts one ask against the concurrency limit of its class, until the permit is released.
// It is safe for concurrent use.
type Permit struct {
	table *PermitTable
	class PermitClass

	// working is the number of handlers and other tasks that are running for the ask. PermitTable.mu
	// guards it and the fields below.
	working  int
	awaited  bool
	returned bool
	cleanup  func()
}

// Take returns a permit for an ask of class c, or nil if limit permits are already outstanding. The
// new permit assumes that the asker is waiting and that one task is running, so the caller must
// call [Permit.EndWork].
func (t *PermitTable) Take(c PermitClass, limit int) *Permit {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.taken[c] >= limit {
		return nil
	}
	if t.taken == nil {
		t.taken = map[PermitClass]int{}
	}
	t.taken[c]++
	return &Permit{table: t, class: c, working: 1, awaited: true}
}

// Class returns the class for which the permit was taken.
func (p *Permit) Class() PermitClass { return p.class }

// BeginWork registers a task that runs for the ask. Until the matching [Permit.EndWork], the permit
// stays held even if the asker stops waiting. BeginWork returns false if the permit has already
// been released.
func (p *Permit) BeginWork() (held bool) {
	p.change(func() {
		p.working++
		held = !p.returned
	})
	return held
}

// EndWork records that the ask's handler, or a task registered with [Permit.BeginWork], has
// finished. It releases the permit if no other task is running and the asker has stopped waiting.
func (p *Permit) EndWork() { p.change(func() { p.working-- }) }

// EndWait records that the asker expects no answer from this node any more. The permit is released
// as soon as no work is running for the ask.
func (p *Permit) EndWait() { p.change(func() { p.awaited = false }) }

// Answer releases the permit because the ask has been answered, even if work for the ask is still
// running.
func (p *Permit) Answer() { p.change(func() { p.awaited, p.working = false, 0 }) }

// AfterReturn registers cleanup to be called when the permit is released, or calls it immediately
// if that has already happened.
func (p *Permit) AfterReturn(cleanup func()) { p.change(func() { p.cleanup = cleanup }) }

// change runs f under the table's lock. It then releases the permit if the asker is no longer
// waiting and no work is running.
func (p *Permit) change(f func()) {
	t := p.table
	t.mu.Lock()
	f()
	if !p.returned && !p.awaited && p.working == 0 {
		p.returned = true
		t.taken[p.class]--
		if t.taken[p.class] == 0 {
			delete(t.taken, p.class)
		}
	}
	var cleanup func()
	if p.returned {
		cleanup, p.cleanup = p.cleanup, nil
	}
	t.mu.Unlock()
	if cleanup != nil {
		cleanup()
	}
}
