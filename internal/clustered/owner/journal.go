package owner

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/component"
)

type journalLeases struct{ store lease.Store }

// SetJournalLeases names the lease store in the database of the journal that sys uses. The strategy
// LeaseMajority uses it unless another store is configured. Call it before the cluster is opened.
func SetJournalLeases(sys *actor.System, store lease.Store) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = component.Put(sys, "", journalLeases{store})
}

// JournalLeases returns the store of the last [SetJournalLeases], or nil if there was none.
func JournalLeases(sys *actor.System) lease.Store {
	if all := component.All[journalLeases](sys); len(all) > 0 {
		return all[0].store
	}
	return nil
}
