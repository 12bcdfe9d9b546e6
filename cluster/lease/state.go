package lease

import "time"

// State is one owner's local view of a lease. It is obtained without contacting the store.
type State struct {
	// Name is the name of the lease. Owner is the name under which this node competes for the
	// lease.
	Name, Owner string
	// Held reports whether this owner holds the lease. If so, Token is its fencing token, and Until
	// is the time at which it loses the lease unless it renews it.
	Held  bool
	Token Token
	Until time.Time
	// HeldBy is the other owner that was most recently seen holding the lease. It is empty if the
	// local owner holds the lease, or has never seen another holder.
	HeldBy string
	// StoreWarning describes the maintenance that the store needs; see [Inspector]. It is empty
	// unless this owner holds the lease.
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
