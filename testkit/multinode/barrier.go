package multinode

import (
	"fmt"
	"slices"
	"strconv"
)

const endBarrier = ""

// barriers is the state of the barriers of one test. It has no clock and does no I/O.
type barriers struct {
	roles  []string
	absent map[string]bool // roles that are dead or frozen, for which no barrier waits
	passed []string
	// next maps each role to the number of completed barriers (barriers.passed) that it has already
	// moved past.
	next    map[string]int
	open    string // name of the barrier at which nodes currently wait
	waiting []string
}

func newBarriers(roles []string) *barriers {
	return &barriers{roles: roles, absent: map[string]bool{}, next: map[string]int{}}
}

// enter records that a role has reached a barrier, and returns the roles that may continue. A role
// that was restarted or frozen passes the barriers that the others have passed without it.
func (b *barriers) enter(role, name string) (released []string, err error) {
	if i := slices.Index(b.passed[b.next[role]:], name); i >= 0 {
		b.next[role] += i + 1
		return []string{role}, nil
	}
	if len(b.waiting) > 0 && name != b.open {
		return nil, fmt.Errorf("%s has reached %s, but %q wait at %s, where %q didn't arrive",
			role, describe(name), b.waiting, describe(b.open), b.missing())
	}
	b.open, b.waiting = name, append(b.waiting, role)
	return b.release(), nil
}

// setAbsent sets whether role is dead or frozen, in which case no barrier waits for it. It returns
// the waiting roles that may continue as a result.
func (b *barriers) setAbsent(role string, absent bool) []string {
	b.absent[role] = absent
	return b.release()
}

// forget discards the progress of a role whose process is being stopped. If the role is restarted,
// it begins again before the first barrier.
func (b *barriers) forget(role string) {
	b.waiting = slices.DeleteFunc(b.waiting, func(r string) bool { return r == role })
	b.next[role] = 0
}

// missing returns the roles that haven't reached the current barrier, except those that are dead or
// frozen.
func (b *barriers) missing() []string {
	return slices.DeleteFunc(slices.Clone(b.roles), func(r string) bool { return b.absent[r] || slices.Contains(b.waiting, r) })
}

func (b *barriers) release() (released []string) {
	if len(b.waiting) == 0 || len(b.missing()) > 0 {
		return nil
	}
	b.passed = append(b.passed, b.open)
	for _, role := range b.waiting {
		b.next[role] = len(b.passed)
	}
	released, b.waiting = b.waiting, nil
	return released
}

// finished reports whether role has passed the implicit barrier at the end of the test body.
func (b *barriers) finished(role string) bool {
	return slices.Contains(b.passed[:b.next[role]], endBarrier)
}

func describe(barrier string) string {
	if barrier == endBarrier {
		return "the end of the test"
	}
	return "the barrier " + strconv.Quote(barrier)
}
