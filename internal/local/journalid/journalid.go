package journalid

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

type journalID string

// Set records id as the id of the journal that stores the entity type named kind. Call it before
// sharding starts for that type.
func Set(sys *actor.System, kind, id string) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = started.Put(sys, kind, journalID(id))
}

// Of returns the id of the journal that stores the entity type named kind, or "" if it is unknown.
func Of(sys *actor.System, kind string) string {
	ids, err := started.On[journalID](sys)
	if err != nil {
		return ""
	}
	id, _ := ids.Get(kind)
	return string(id)
}
