package roster

import (
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// Roster tracks the members that have a role, ordered by age, and those that were recently removed.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
type Roster = roster.Roster

// Gone describes a host that has been removed from the cluster.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
type Gone = roster.Gone

// New returns an empty roster of a role, as the node self sees it.
//
// Deprecated: Use package singleton or sharding, or read the members from a membership.View.
func New(role string, self membership.Node) *Roster { return roster.New(role, self) }
