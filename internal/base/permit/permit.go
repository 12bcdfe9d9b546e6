package permit

import (
	"reflect"
	"sync"
)

// Class identifies the asks that share a limit.
type Class struct {
	Name    string
	Request reflect.Type // nil if the class has a name
}

// String returns the name of the class, or the type of its requests.
func (c Class) String() string {
	if c.Request != nil {
		return c.Request.String()
	}
	return c.Name
}

// Table has the permits of a node. The zero value is ready, and a Table is safe for concurrent use.
type Table struct {
	mu    sync.Mutex
	taken map[Class]int
}

// Permit is the place of one ask under a limit. A Permit is safe for concurrent use.
type Permit struct {
	table *Table
	class Class

	// The table's lock guards these fields.
	working  int
	awaited  bool
	returned bool
	cleanup  func()
}

// Take returns a permit for an ask whose asker waits, or nil if the class has reached the limit. The permit begins with one
// piece of work, which the caller has to end.
func (t *Table) Take(c Class, limit int) *Permit {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.taken[c] >= limit {
		return nil
	}
	if t.taken == nil {
		t.taken = map[Class]int{}
	}
	t.taken[c]++
	return &Permit{table: t, class: c, working: 1, awaited: true}
}

// Class returns the class for which the permit was taken.
func (p *Permit) Class() Class { return p.class }

// BeginWork keeps the permit beyond the asker's wait, until [Permit.EndWork]. It reports false if the permit has been returned.
func (p *Permit) BeginWork() (held bool) {
	p.change(func() {
		p.working++
		held = !p.returned
	})
	return held
}

// EndWork records the end of a handler or another piece of work.
func (p *Permit) EndWork() { p.change(func() { p.working-- }) }

// EndWait records that the asker expects no answer from this node any more.
func (p *Permit) EndWait() { p.change(func() { p.awaited = false }) }

// Answer returns the permit, whatever work continues.
func (p *Permit) Answer() { p.change(func() { p.awaited, p.working = false, 0 }) }

// AfterReturn calls cleanup once the permit has been returned.
func (p *Permit) AfterReturn(cleanup func()) { p.change(func() { p.cleanup = cleanup }) }

// change runs f under the lock, and returns the permit if nothing holds the permit afterwards.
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
