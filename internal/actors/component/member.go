package component

import "github.com/troupe-go/troupe/actor"

type memberCheck func() bool

// SetMemberCheck records that sys has opened a cluster. isMember reports whether the node is a
// member that isn't Down, and must not block.
func SetMemberCheck(sys *actor.System, isMember func() bool) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = Put(sys, "", memberCheck(isMember))
}

// IsOutsideCluster reports whether sys has opened a cluster, but hasn't joined it yet, is Down, or
// has been removed. It returns false for a system without a cluster.
func IsOutsideCluster(sys *actor.System) bool {
	checks, err := RegistryOf[memberCheck](sys)
	if err != nil {
		return false
	}
	isMember, ok := checks.Get("")
	return ok && !isMember()
}

type otherMemberCheck func(role string) bool

// SetOtherMemberCheck sets the function that [HasOtherMember] calls. It must not block.
func SetOtherMemberCheck(sys *actor.System, check func(role string) bool) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = Put(sys, "", otherMemberCheck(check))
}

// HasOtherMember reports whether another member of this node's zone has the role. Every member has
// the empty role. It returns false for a system without a cluster.
func HasOtherMember(sys *actor.System, role string) bool {
	checks, err := RegistryOf[otherMemberCheck](sys)
	if err != nil {
		return false
	}
	check, ok := checks.Get("")
	return ok && check(role)
}
