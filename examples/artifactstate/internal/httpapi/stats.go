package httpapi

import (
	"context"
	"net/http"
)

// Stats is the answer of /stats: figures of the whole cluster.
type Stats struct {
	// ActivePairs is how many pairs have their entity in memory.
	ActivePairs int `json:"activePairs"`
	// Commands is how many commands, questions included, the entity nodes have got for their
	// entities. Each node counts from its start, so the sum falls when one ends.
	Commands uint64 `json:"commands"`
	// AgeSeconds is the age of the oldest figure in the sums.
	AgeSeconds float64 `json:"ageSeconds"`
	// Missing are the addresses of the entity nodes whose figures aren't in the sums, because
	// they have just joined, or haven't answered for some seconds.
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
		a.noisy.Warn("nobody has the figures of the cluster; more of these may have been left out", "error", err)
		return unavailable("the entity node that collects the figures did not answer; if it has gone, another takes over within seconds")
	}
	writeJSON(w, "application/json", http.StatusOK, stats)
	return nil
}
