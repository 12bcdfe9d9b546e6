package lease

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// State is what an owner knows about a lease, without asking the store.
type State struct {
	// Name is the name of the lease, and Owner the name under which this node wants it.
	Name, Owner string
	// Held reports whether this owner holds the lease, under Token and until Until unless it
	// renews it.
	Held  bool
	Token Token
	Until time.Time
	// HeldBy is the owner that had the lease when this one last tried to get it. It is empty
	// if this owner holds it, or never found another one.
	HeldBy string
	// StoreWarning says what maintenance the store needs; see [Inspector]. It is empty unless
	// this owner holds the lease.
	StoreWarning string
}

// State returns the state of the lease. It doesn't block.
func (l *Lease) State() State {
	s := State{Name: l.Name, Owner: l.Owner}
	s.Token, s.Held = l.Check()
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.Held {
		s.Until, s.StoreWarning = l.until, l.storeWarning
	} else {
		s.HeldBy = l.seen.Owner
	}
	return s
}

// Running returns the states of all leases that were made on a system, sorted by name. It
// doesn't block. Of several leases with the same name it reports the latest.
func Running(sys *actor.System) (all []State) {
	for _, l := range started.All[*Lease](sys) {
		all = append(all, l.State())
	}
	return all
}
