package resolver

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
)

// RoleOf returns the role whose members count in the decisions of a strategy. It returns
// "" if all members count, or if the strategy isn't from package downing.
func RoleOf(s downing.Strategy) string {
	switch s := s.(type) {
	case downing.KeepMajority:
		return s.Role
	case downing.StaticQuorum:
		return s.Role
	case downing.KeepOldest:
		return s.Role
	case downing.LeaseMajority:
		return s.Role
	}
	return ""
}

// Validate returns an error if StableAfter is negative, or if the Size of a [downing.StaticQuorum]
// is less than 1.
func Validate(s downing.Strategy) error {
	if q, ok := s.(downing.StaticQuorum); ok && q.Size < 1 {
		return fmt.Errorf("static quorum of %d: want at least 1, and more than half of the nodes", q.Size)
	}
	if t := s.Timing(); t.StableAfter < 0 {
		return fmt.Errorf("%v: StableAfter is negative: want a positive time, or 0 for the default", s)
	}
	return nil
}

// stableAfter returns how long a view of a cluster with that many members must be unchanged before a
// decision.
func stableAfter(t downing.Timing, members int) time.Duration {
	return t.OrDefaults(members).StableAfter
}

// unstableAfter returns how long flapping links can postpone a decision. The result has no meaning
// if t.UnstableFor is negative.
func unstableAfter(t downing.Timing, members int) time.Duration {
	t = t.OrDefaults(members)
	return t.StableAfter + t.UnstableFor
}
