package component

import (
	"github.com/troupe-go/troupe/actor"
)

type journalID string

// SetJournalID records id as the id of the journal that stores the entity type named kind. Call it
// before sharding starts for that type.
//
// Sharding uses the id to check that all hosts of the type use the same journal.
func SetJournalID(sys *actor.System, kind, id string) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = Put(sys, kind, journalID(id))
}

// JournalIDOf returns the id of the journal that stores the entity type named kind, or "" if it is
// unknown.
func JournalIDOf(sys *actor.System, kind string) string {
	ids, err := RegistryOf[journalID](sys)
	if err != nil {
		return ""
	}
	id, _ := ids.Get(kind)
	return string(id)
}
