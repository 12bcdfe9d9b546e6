package overload

import (
	"sync"
	"time"
)

// episodeEnd is the time without a refusal after which an overload is over.
const episodeEnd = 10 * time.Second

// Episode describes the refusals of a current overload.
type Episode struct {
	Asks, Bytes uint64 // messages refused for their deadline, and for the limit of the account
	// Target has had most of the recent refusals, if any target has had more than half of them.
	Target string
}

// Refusals records what a system has refused because of overload. The zero value is ready, and safe for concurrent use.
type Refusals struct {
	mu      sync.Mutex
	episode Episode
	last    time.Time
	lead    int // of the target, in a majority vote
}

// maxLead bounds the lead of a target, so that a new hot target replaces a former target soon.
const maxLead = 64

// Note records that a message for the target was refused: for the limit of the account if bytes is set, and
// otherwise for its deadline.
func (r *Refusals) Note(now time.Time, target string, bytes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) >= episodeEnd {
		r.episode, r.lead = Episode{}, 0
	}
	r.last = now
	if bytes {
		r.episode.Bytes++
	} else {
		r.episode.Asks++
	}
	switch {
	case r.lead == 0:
		r.episode.Target, r.lead = target, 1
	case r.episode.Target == target:
		r.lead = min(r.lead+1, maxLead)
	default:
		r.lead--
	}
}

// Current returns the current episode, and false if there is none.
func (r *Refusals) Current(now time.Time) (Episode, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) >= episodeEnd {
		return Episode{}, false
	}
	return r.episode, true
}
