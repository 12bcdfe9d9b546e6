package codec

import "fmt"

// Permission is an option of [Register] that restricts which other nodes may send a type.
// Permissions are bits, and can be combined. Package remote grants each peer the permissions of its
// class, such as member or client. A value isn't decoded if its sender lacks a permission that its
// type requires, no matter how deeply the value is nested in a message.
type Permission uint8

// The permissions that a type can require of its sender.
const (
	// PermissionMember requires that the sender is a member, not a client or an observer. Use it
	// for messages between the nodes of a program.
	PermissionMember Permission = 1 << iota
	// PermissionStop requires that the sender is allowed to stop actors or make them fail.
	PermissionStop
	// PermissionSelect requires that the sender is allowed to address actors by a path pattern.
	PermissionSelect
	// PermissionSpawn requires that the sender is allowed to start actors.
	PermissionSpawn

	permissionsAll = PermissionMember | PermissionStop | PermissionSelect | PermissionSpawn
)

// String returns the names of the permissions in r, joined by "+", or "none".
func (r Permission) String() string {
	if r == 0 {
		return "none"
	}
	s := ""
	for i, name := range [...]string{"member", "stop", "select", "spawn"} {
		if r&(1<<i) != 0 {
			if s != "" {
				s += "+"
			}
			s += name
		}
	}
	return s
}

func (r Permission) apply(t *Type) error {
	if r == 0 || r&^permissionsAll != 0 {
		return fmt.Errorf("permission %d is unknown", uint8(r))
	}
	t.demands |= r
	return nil
}
