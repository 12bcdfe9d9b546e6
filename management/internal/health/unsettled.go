package health

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
)

// StoreFailure reports whether err indicates that a persistence store is unavailable or closed, or
// left a write in doubt.
func StoreFailure(err error) bool {
	return errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrInDoubt) || errors.Is(err, persistence.ErrClosed)
}

// InOutageOrRollout reports whether the journal is down or the members run different application
// versions. In either case a projection may fail at a valid event, so callers must not advise the
// operator to skip that event.
func (r Result) InOutageOrRollout(members []membership.Member) bool {
	return len(r.Journal) > 0 || StoreFailure(r.Cluster) ||
		slices.ContainsFunc(members, func(m membership.Member) bool { return m.AppVersion != members[0].AppVersion })
}
