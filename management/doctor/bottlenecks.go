package doctor

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/base/admission"
)

// bottlenecks lists the overloaded types that more nodes would relieve, or those that more nodes wouldn't.
func bottlenecks(what string, scales bool) func(*facts) string {
	return func(f *facts) string {
		var all []string
		for _, r := range f.work.bottlenecks {
			if r.Scales == scales {
				all = append(all, fmt.Sprintf("%s (%.1f times the asks that it admits; they wait %s)", r.Name, r.Demand, waitingPlaces[r.Place]))
			}
		}
		return listed(what, all)
	}
}

var waitingPlaces = map[admission.Place]string{
	admission.InHandler:  "in handlers",
	admission.InJournal:  "for the journal",
	admission.InRecovery: "for entities to start and recover",
	admission.InWork:     "for work in actor.Go",
	admission.InActor:    "in actors that answer later",
	admission.InMailbox:  "in mailboxes",
}
