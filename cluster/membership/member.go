package membership

import (
	"cmp"
	"fmt"
	"slices"
)

// Limits for the roles of a member.
const (
	maxRoles    = 32
	maxRoleSize = 64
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

	// promised is the up-number that is reserved for the member, and promisedBy is the member that
	// reserved it. promisedBy is cleared when the number is assigned, when the reserving member is
	// removed, or when two members have made the same reservation. See numbers.go.
	promised   uint64
	promisedBy Node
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

// joinMember merges two versions of the same member's entry. It keeps the later status, and the
// smaller up-number if both have one.
func joinMember(a, b Member) Member {
	a.Status = max(a.Status, b.Status)
	switch {
	case a.promised < b.promised:
		a.promised, a.promisedBy = b.promised, b.promisedBy
	case a.promised == b.promised && a.promisedBy != b.promisedBy:
		a.promisedBy = Node{}
	}
	if a.UpNumber == 0 || (b.UpNumber != 0 && b.UpNumber < a.UpNumber) {
		a.UpNumber = b.UpNumber
	}
	if a.UpNumber > 0 {
		a.promisedBy = Node{}
	}
	// A node sets its roles once, so both sides have the same. The choice only keeps the
	// merge commutative.
	if slices.Compare(b.Roles, a.Roles) > 0 {
		a.Roles = b.Roles
	}
	a.AppVersion = max(a.AppVersion, b.AppVersion)
	return a
}

func sameMember(a, b Member) bool {
	return a.Node == b.Node && a.Status == b.Status && a.UpNumber == b.UpNumber && a.promised == b.promised && a.promisedBy == b.promisedBy &&
		a.AppVersion == b.AppVersion && slices.Equal(a.Roles, b.Roles)
}

// validRoles sorts roles and removes duplicates. It returns an error if there are too many
// or one has a bad length.
func validRoles(roles []string) ([]string, error) {
	sorted := slices.Compact(slices.Sorted(slices.Values(roles)))
	if len(sorted) > maxRoles {
		return nil, fmt.Errorf("%d roles: at most %d are allowed", len(sorted), maxRoles)
	}
	for _, r := range sorted {
		if r == "" || len(r) > maxRoleSize {
			return nil, fmt.Errorf("role %q: want 1 to %d bytes", r, maxRoleSize)
		}
	}
	return sorted, nil
}
