package httpapi

import (
	"context"
	"net/http"
)

// Stats is the response of /stats. It sums the statistics that the entity nodes have reported.
type Stats struct {
	// ActivePairs is the number of entities in memory, one for each pair of user and artifact.
	ActivePairs int `json:"activePairs"`
	// Commands is the number of commands, including queries, that were delivered to entities. Each
	// node counts from its own start, so the sum falls when a node exits.
	Commands uint64 `json:"commands"`
	// AgeSeconds is the age of the oldest node report that is included in the totals.
	AgeSeconds float64 `json:"ageSeconds"`
	// Missing lists the addresses of the entity nodes that aren't included in the totals, because
	// they have just joined or haven't reported for some seconds.
	Missing []string `json:"missing,omitempty"`
}

func (a *API) stats(w http.ResponseWriter, r *http.Request) *Problem {
	defer a.inFlight.Add(-1)
	if a.inFlight.Add(1) > a.config.InFlightMax {
		return unavailable("too many requests are in progress")
	}
	ctx, cancel := context.WithTimeout(r.Context(), a.config.AskTimeout)
	defer cancel()
	stats, err := a.config.Stats(ctx)
	if err != nil {
		a.sampledLog.Warn("nobody has the figures of the cluster; more of these may have been left out", "error", err)
		return unavailable("the entity node that collects the figures did not answer; if it has gone, another takes over within seconds")
	}
	writeJSON(w, "application/json", http.StatusOK, stats)
	return nil
}
