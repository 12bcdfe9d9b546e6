package health

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
)

// StoreFailure reports whether err says that a store of package persistence can't be used.
func StoreFailure(err error) bool {
	return errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrInDoubt) || errors.Is(err, persistence.ErrClosed)
}

// Unsettled reports whether the journal is down, or the members run different versions of the application. A
// projection may then fail at a good event, so nothing may advise skipping that event.
func (r Result) Unsettled(members []membership.Member) bool {
	return len(r.Journal) > 0 || StoreFailure(r.Cluster) ||
		slices.ContainsFunc(members, func(m membership.Member) bool { return m.AppVersion != members[0].AppVersion })
}
