package overload

import (
	"sync"
	"time"
)

// episodeEnd is the time without a refusal after which an overload is over.
const episodeEnd = 10 * time.Second

// Episode summarises the messages that have been refused during the current period of overload.
type Episode struct {
	// Asks counts the asks refused by load shedding. ForMemory counts the messages (not bytes) refused
	// for lack of memory.
	Asks, ForMemory uint64
	// Target names the receiver of most of the recently refused messages. It is reliable only if
	// one receiver accounts for more than half of them.
	Target string
}

// Refusals records what a system has refused because of overload. The zero value is ready, and safe
// for concurrent use.
type Refusals struct {
	mu      sync.Mutex
	episode Episode
	last    time.Time
	// lead is used to estimate which receiver has the most refused messages. It rises with each
	// refusal for the current candidate, Episode.Target, and falls with each refusal for another
	// receiver. At 0, the receiver of the next refused message becomes the candidate.
	lead int
}

// maxLead caps the counter of the majority vote for [Episode.Target], so that a newly overloaded
// receiver soon replaces the previous one.
const maxLead = 64

// Note records that a message for target was refused. bytes is true if the reason was lack of
// memory, and false if it was load shedding.
func (r *Refusals) Note(now time.Time, target string, bytes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) >= episodeEnd {
		r.episode, r.lead = Episode{}, 0
	}
	r.last = now
	if bytes {
		r.episode.ForMemory++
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

// Current returns the refusals of the current overload. It returns false if nothing has been
// refused in the last 10 s.
func (r *Refusals) Current(now time.Time) (Episode, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) >= episodeEnd {
		return Episode{}, false
	}
	return r.episode, true
}
