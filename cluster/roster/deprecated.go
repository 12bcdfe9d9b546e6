package roster

import (
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// Roster keeps the hosts of a role by age, and the hosts that have gone recently.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
type Roster = roster.Roster

// Gone is a host that has gone.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
type Gone = roster.Gone

// New returns an empty roster of a role, as the node self sees it.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
func New(role string, self membership.Node) *Roster { return roster.New(role, self) }
