package membership

import (
	"cmp"
	"fmt"
	"slices"
)

// Member describes one node of a cluster. It may be copied, but its Roles must not be modified. The
// zero Member means no member, and has the status Removed.
type Member struct {
	Node
	// Status is the member's current stage in its lifecycle, such as Joining or Up.
	Status Status
	// UpNumber gives the member's age: 1 for the node that formed the cluster, larger for
	// each member that became Up later. A cluster never reuses a number. 0 means that the
	// member was never Up.
	UpNumber uint64
	// Roles are the roles of the node, sorted and without duplicates.
	Roles []string
	// AppVersion is the version of the application on the node, or "" if it has none. See
	// [CompareVersions].
	AppVersion string
}

// HasRole reports whether m has the role; every member has the role "".
func (m Member) HasRole(role string) bool {
	if role == "" {
		return true
	}
	_, ok := slices.BinarySearch(m.Roles, role)
	return ok
}

// Older reports whether m became Up before o. A member that was never Up is younger than
// all others. Ties are broken by address.
func (m Member) Older(o Member) bool { return CompareAge(m, o) < 0 }

// String returns the node and its status, as in "10.0.0.1:2551#a3f0 up".
func (m Member) String() string { return fmt.Sprintf("%v %v", m.Node, m.Status) }

// CompareAge orders members from the oldest to the youngest.
func CompareAge(a, b Member) int {
	// 0 (never Up) wraps to the largest number, which makes it the youngest.
	return cmp.Or(cmp.Compare(a.UpNumber-1, b.UpNumber-1), a.Node.Compare(b.Node))
}
