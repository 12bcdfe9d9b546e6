package membership

import (
	"math/rand/v2"
	"time"
)

// Config holds the advanced settings of the membership protocol; see cluster.Config.Membership. The
// zero value suits most clusters. Package cluster overwrites Self, Cluster, Roles, AppVersion, Seeds
// and Rand.
type Config struct {
	// Self is this node, with the address at which others reach it.
	Self Node
	// Cluster is the name of the cluster, 1 to 128 bytes. Nodes with different names never
	// join each other.
	Cluster string
	// Roles are the roles of this node: at most 32, each of at most 64 bytes.
	Roles []string
	// AppVersion is the version of the application on this node, for rolling
	// updates; see [CompareVersions] for its form. Default: none.
	AppVersion string
	// Seeds are the addresses to join through, including this node's own if it is a seed.
	// Only the node at the first address ever forms a cluster on its own, so every node
	// must list the same one first. More seeds make joining and restarting safer.
	Seeds []string
	// Settings are key-value pairs that are compared with the cluster's when this node joins. By
	// default, a key that both sides have must have the same value. At most 128 settings, each of
	// at most 1024 bytes.
	Settings []Setting
	// Checks maps keys of Settings to custom compatibility checks, which replace the default test
	// for equal values.
	Checks map[string]Check
	// Compatibility specifies what happens if this node's settings conflict with the cluster's.
	// Default: [Enforce].
	Compatibility Compatibility
	// Minimum is how many members must be present before any becomes Up.
	Minimum Minimum

	// ListenFor is how long the first seed waits after its start before it forms a cluster. If a
	// cluster already exists, its members probe the seed's address several times in that period,
	// and invite the seed to join. Default 300 ms; negative: no wait. A higher value delays the
	// first start of a cluster. With a lower value, or on a slow network, a second cluster may
	// form: see YieldFor.
	ListenFor time.Duration
	// YieldFor is the age below which a cluster stops at once when it meets an older cluster with
	// the same name, unless that cluster is fenced or much smaller. All its nodes stop with the
	// reason [Superseded], and join the other cluster when they restart. A cluster above this age
	// stops only after 30 s of contact. That delay protects it from an outdated node that has woken
	// from a pause, because such a node downs itself sooner. A cluster that the journal has fenced
	// stops at once. Default 10 s; negative: a cluster never stops for any of these reasons. See
	// also [Always]. The value must be the same on all nodes.
	YieldFor time.Duration
	// SeedTimeout is how long the first seed delays forming a cluster after enough seeds (see
	// FormQuorum) have answered that they are in no cluster. Default 2 s. There is no delay if
	// every other seed has given that answer or refused the connection. A higher value delays a
	// start with dead seeds; with a lower one, a slow seed may be overlooked.
	SeedTimeout time.Duration
	// FormQuorum is how many seeds, including the first, must say that they are in no
	// cluster before the first seed forms one without an answer from the rest. Default 0
	// means all of them: a second cluster then forms only if all seeds restart while they
	// are cut off from the other members; see YieldFor. With a lower value, a cluster can form
	// while the machine of a seed is dead, but a second one can form if that machine is
	// only cut off. With 1, the first seed goes ahead alone.
	FormQuorum int
	// CreatedAfter is the latest cluster formation time (State.Created) that a journal has seen. A
	// cluster formed by this node gets a later one, which makes its epochs newer than all earlier
	// ones, even if this node's clock is behind. Default 0: the clock alone decides.
	CreatedAfter int64
	// AskEvery is the time between two attempts to contact the seeds. Default 500 ms. A higher
	// value delays joining; a lower one causes more traffic while the seeds don't answer.
	AskEvery time.Duration
	// JoinTimeout is how long a node waits for the member it chose to admit it, before it
	// goes back to the seeds. Until then it repeats its request every AskEvery. Default
	// 5 s.
	JoinTimeout time.Duration

	// GiveUpAfter is how long a node tries to join, counted from its first attempt, before
	// it shuts down. Default 0: it never gives up. With a low value, a supervisor learns
	// of the problem sooner, but nodes that start before their seeds shut down needlessly.
	GiveUpAfter time.Duration

	// GossipEvery is the time between two rounds of gossip while some members haven't seen
	// the state. The time doubles when all have seen it, and is shorter when most haven't.
	// Default 500 ms. A higher value delays the repair of lost messages; a lower one
	// causes more idle traffic.
	GossipEvery time.Duration
	// PushEvery is the minimum time between two rounds of gossip after a change.
	// Default 50 ms. A higher value spreads changes more slowly; with a lower value, bursts of
	// changes cost more messages.
	PushEvery time.Duration
	// WeaklyUpAfter is how long joining members wait for convergence before the leader
	// makes them WeaklyUp. Default 7 s; negative: they always wait for convergence.
	WeaklyUpAfter time.Duration
	// TombstoneAfter is the age at which a tombstone may be cleared, provided that every
	// member has seen the removal. Default 10 min. A higher value makes the state grow
	// when many nodes come and go; with a lower one, a message that was delayed for longer
	// could bring back a removed member.
	TombstoneAfter time.Duration
	// ExitTimeout is how long a node that has finished exiting waits for its removal.
	// Default 3 s. A higher value delays the exit while the cluster has problems; with a
	// lower one, the removal more often depends on the failure detector.
	ExitTimeout time.Duration

	// Rand is the protocol's source of randomness. Nothing else may use it.
	Rand *rand.Rand
}

// Always is a value for Config.YieldFor. With it, a cluster that must shut down in favour of an
// older cluster of the same name does so at once, however long it has been running.
const Always = time.Duration(1<<63 - 1)

// Minimum is how many members must be present before any becomes Up. The zero Minimum
// requires none.
type Minimum struct {
	// Members is the required total number of members, whatever their role and status. It includes
	// the node itself.
	Members int
	// Roles maps a role to the required number of members with that role.
	Roles map[string]int
}
