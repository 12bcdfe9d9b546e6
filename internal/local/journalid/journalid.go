package journalid

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

type journalID string

// Set records the id of a type's journal. Call it before the type's sharding starts.
func Set(sys *actor.System, kind, id string) {
	_ = started.Put(sys, kind, journalID(id)) // it fails only if the system has ended
}

// Of returns the id of a type's journal, or "" if that is unknown.
func Of(sys *actor.System, kind string) string {
	ids, err := started.On[journalID](sys)
	if err != nil {
		return ""
	}
	id, _ := ids.Get(kind)
	return string(id)
}
