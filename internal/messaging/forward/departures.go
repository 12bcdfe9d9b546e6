package forward

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Departures is a progress counter that remoting increments when other nodes accept this system's
// user messages. A protocol whose messages are still queued behind those uses it to time out only
// when nothing is moving.
type Departures struct{ atomic.Uint64 }

// DeparturesOf returns the [Departures] counter of sys.
func DeparturesOf(sys *actor.System) *Departures {
	d, _ := actor.Extension(sys, func(*actor.System) (*Departures, error) { return &Departures{}, nil }) // creation can't fail
	return d
}

// Progress detects whether a counter has changed between two checks. The zero value is ready to
// use.
type Progress struct{ seen uint64 }

// Changed reports whether the count differs from that of the previous call.
func (p *Progress) Changed(count uint64) bool {
	changed := count != p.seen
	p.seen = count
	return changed
}
