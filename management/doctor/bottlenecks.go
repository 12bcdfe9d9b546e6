package doctor

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/load/loadshed"
)

// bottlenecks returns a rule check that lists overloaded actor types after the heading what. If
// scales is true, it lists the types that more nodes would relieve; otherwise it lists the
// remaining types.
func bottlenecks(what string, scales bool) func(*facts) string {
	return func(f *facts) string {
		var all []string
		for _, r := range f.work.bottlenecks {
			if r.Scales == scales {
				all = append(all, fmt.Sprintf("%s (%.1f times the asks that it admits; %s)", subjectOf(r), r.Demand, waitingPlaces[r.Place]))
			}
		}
		return listed(what, all)
	}
}

func subjectOf(r loadshed.Report) string {
	if r.Class == "" {
		return r.Name
	}
	return fmt.Sprintf("%s in the class %q", r.Name, r.Class)
}

// declareClass is appended to the advice of the overload findings. It explains how to avoid
// shedding requests that don't use the overloaded resource.
const declareClass = "; if only some requests need the bottleneck, the program can declare their class, or a fixed limit, in actor.RequestTraits"

// shareAppends is part of the advice for actors that can't keep up.
const shareAppends = "if one persistent entity waits for its writes, the program can set Persistence.CommandsPerAppend"

var waitingPlaces = map[loadshed.Place]string{
	loadshed.InHandler:  "they wait in handlers",
	loadshed.InJournal:  "they wait for the journal",
	loadshed.InRecovery: "they wait for entities to start and recover",
	loadshed.InWork:     "they wait for work in actor.Go",
	loadshed.InActor:    "they wait in actors that answer later",
	loadshed.InMailbox:  "they wait in mailboxes",
	loadshed.AtLimit:    "they have reached the limit that the program has set in RequestTraits.OpenMax",
}
