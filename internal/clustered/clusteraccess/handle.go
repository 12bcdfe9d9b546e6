package clusteraccess

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/audit"
)

// Handle holds the internal operations of a node's cluster. All are safe for concurrent use.
type Handle struct {
	// Audit detects singletons and shards that run on two nodes at once.
	Audit *audit.Audit

	// Declare registers a component of this node, so that its configuration is compared with that on
	// other nodes. The comparison starts with this node's monitors and the members that it monitors (by
	// default up to nine of each), and then includes further members in turn. It checks that the role
	// and the settings are equal, that at least one member has the role, and, if d.Everywhere is set,
	// that all nodes with the role have started the component.
	//
	// A difference that lasts for some seconds is logged on both nodes, once per change, with the
	// remedy. A different role, or a different setting in Must, also makes Cluster.Ready fail on the
	// node in the minority, or on the younger of two nodes. A missing component, or a role that no
	// member has, doesn't affect readiness, because both can occur during a rolling update or scaling.
	//
	// A declaration can't be withdrawn, but a later one with the same kind and name replaces it.
	Declare func(d Declaration) error

	// AddSetting adds s to the settings that are compared when a node joins
	// ([membership.Config].Settings), replacing any setting with the same key. It is intended for nodes
	// that join later, and learn a setting only after they have started; existing members aren't
	// compared again. If s would exceed the limits on the number or size of settings, it is logged and
	// ignored.
	AddSetting func(s membership.Setting)
}

// Of returns the handle of the cluster that runs on sys, even after sys has stopped. It must not be
// called before cluster.Open has registered the handle. A call costs a map look-up.
func Of(sys *actor.System) *Handle {
	h, _ := actor.Extension[*Handle](sys, nil)
	return h
}

// Declaration describes how this node has configured a distributed component, such as a singleton.
// Nodes compare their declarations to detect configuration mistakes; see [Handle].Declare.
type Declaration struct {
	// Kind and Name identify the component, such as "singleton" and "clerk": 1 to 128
	// bytes each.
	Kind, Name string
	// Role is the role of the nodes that run the component; "" means all nodes. A role
	// that no member has is logged.
	Role string
	// Everywhere specifies that every node that has Role must start the component.
	Everywhere bool
	// Proxy specifies that this node only sends messages to the component, and never hosts it,
	// whatever the node's roles.
	Proxy bool
	// Must lists the settings that have to be equal on all nodes for the component to work. Should
	// lists the settings for which a mismatch only causes a warning. Each list may have at most 15
	// settings, of at most 1024 bytes each.
	Must, Should []membership.Setting
}
