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

// hostRole is the role of the nodes that may host a component that this node may host too.
type hostRole string

// SetHostRole records that this node, and other members with the role, may host the component of the
// given kind and name. Both are those of its clusteraccess.Declaration.
func SetHostRole(sys *actor.System, kind, name, role string) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = Put(sys, kind+" "+name, hostRole(role))
}

// IsOnlyHost reports whether this node is the only member of its zone that may host the component of
// the given kind and name.
func IsOnlyHost(sys *actor.System, kind, name string) bool {
	roles, err := RegistryOf[hostRole](sys)
	if err != nil {
		return false
	}
	role, ok := roles.Get(kind + " " + name)
	return ok && !HasOtherMember(sys, string(role))
}
