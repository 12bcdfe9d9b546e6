package backpressure

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Departures counts the signs that other nodes take the user messages of a system. Remoting adds to the count. A
// protocol whose messages are still on their way gives up only when the count stands still.
type Departures struct{ atomic.Uint64 }

// DeparturesOf returns the count of a system.
func DeparturesOf(sys *actor.System) *Departures {
	d, _ := actor.Extension(sys, func(*actor.System) (*Departures, error) { return &Departures{}, nil }) // creation can't fail
	return d
}

// Progress remembers a count. The zero value is ready to use.
type Progress struct{ seen uint64 }

// Changed reports whether the count differs from that of the previous call.
func (p *Progress) Changed(count uint64) bool {
	changed := count != p.seen
	p.seen = count
	return changed
}
