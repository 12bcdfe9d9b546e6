package router

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// routee is the router actor's record of one routee.
type routee struct {
	ref actor.PID
	// worker tracks the routee's work for the pool's shared queue and load reports. It is nil if
	// the pool has neither.
	worker  *worker
	child   bool // whether the pool has spawned this routee itself
	watched bool
	listed  bool // whether the group's Source has published this routee
}

// members is the ordered list of a router's routees. Finding or removing one takes constant time,
// because thousands may stop at once. The zero value is empty.
type members struct {
	list   []routee          // a removed routee leaves a zero element until the next call of all
	index  map[actor.PID]int // position of each routee in list
	sorted bool              // whether no routee has been added since the last call of sort
}

func (ms *members) len() int { return len(ms.index) }

// find returns the record of ref, or nil. The pointer is valid until the next call of another method.
func (ms *members) find(ref actor.PID) *routee {
	if at, ok := ms.index[ref]; ok {
		return &ms.list[at]
	}
	return nil
}

// add appends m, which must not be a member yet.
func (ms *members) add(m routee) {
	if ms.index == nil {
		ms.index = map[actor.PID]int{}
	}
	ms.index[m.ref] = len(ms.list)
	ms.list, ms.sorted = append(ms.list, m), false
}

// remove removes the routee ref and returns its record. ok is false if it isn't a member.
func (ms *members) remove(ref actor.PID) (m routee, ok bool) {
	at, ok := ms.index[ref]
	if !ok {
		return m, false
	}
	m, ms.list[at] = ms.list[at], routee{}
	delete(ms.index, ref)
	for len(ms.list) > 0 && ms.list[len(ms.list)-1].ref.IsZero() { // so that all needn't close these gaps
		ms.list = ms.list[:len(ms.list)-1]
	}
	return m, true
}

// all returns the routees in order. The caller may call remove while it ranges over the result.
func (ms *members) all() []routee {
	if len(ms.list) > ms.len() {
		ms.list = slices.DeleteFunc(ms.list, func(m routee) bool { return m.ref.IsZero() })
		ms.reindex()
	}
	return ms.list
}

func (ms *members) refs() []actor.PID {
	refs := make([]actor.PID, ms.len())
	for i, m := range ms.all() {
		refs[i] = m.ref
	}
	return refs
}

// sort orders the routees by their location, which is the same on all nodes.
func (ms *members) sort() {
	if ms.sorted {
		return
	}
	slices.SortStableFunc(ms.all(), func(a, b routee) int {
		x, y := a.ref.Location(), b.ref.Location()
		return cmp.Or(cmp.Compare(x.Addr, y.Addr), cmp.Compare(x.Path, y.Path), cmp.Compare(x.ID, y.ID))
	})
	ms.reindex()
	ms.sorted = true
}

func (ms *members) reindex() {
	for at, m := range ms.list {
		ms.index[m.ref] = at
	}
}
