package owner

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Roll locates the record in which the cluster that owns a journal lists its members. A node reads
// that record before it forms a cluster; see package cluster/internal/roll.
type Roll struct {
	Store lease.Store // the lease store in the journal's database
	Owner string      // the journal's owner
}

// SetRoll makes the cluster node of sys keep a roll. Call it before the cluster is opened.
func SetRoll(sys *actor.System, r Roll) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = component.Put(sys, "", r)
}

// RollOf returns the value of the last [SetRoll], or false if there was none.
func RollOf(sys *actor.System) (Roll, bool) {
	if all := component.All[Roll](sys); len(all) > 0 {
		return all[0], true
	}
	return Roll{}, false
}
