package host

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Starts has the fields of core.Starts, which documents them.
type Starts struct {
	Pending         int
	Ended           int
	Quickest, Total time.Duration
	Running         int
}

// starts observes the starts of a node's entities. Its lock is taken after that of a route.
type starts struct {
	clock actor.Clock

	mu sync.Mutex
	Starts
}

// begin counts the start of an entity. The caller holds the route's lock.
func (s *starts) begin(r *record) {
	if r.recovering {
		return
	}
	r.recovering = true
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Pending++
}

// end counts the end of an entity's start, if that start is pending. The caller holds the route's lock.
func (s *starts) end(r *record, succeeded bool) {
	if !r.recovering {
		return
	}
	r.recovering = false
	took := time.Duration(s.clock.Now().UnixNano() - r.since)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Pending--
	if !succeeded {
		return
	}
	if s.Ended == 0 || took < s.Quickest {
		s.Quickest = took
	}
	s.Ended++
	s.Total += took
}

// take returns the measurements since the last call, for a node on which running entities run.
func (s *starts) take(running int) (observed Starts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	observed, s.Starts = s.Starts, Starts{Pending: s.Pending}
	observed.Running = running
	return observed
}
