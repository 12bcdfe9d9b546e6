package adminapi

import "time"

// Association holds the traffic statistics of the connections to one other node.
type Association struct {
	Node           string            `json:"node"`
	UID            string            `json:"uid,omitempty"`
	Sent           uint64            `json:"sent"`
	Received       uint64            `json:"received"`
	SentBytes      uint64            `json:"sentBytes"`
	ReceivedBytes  uint64            `json:"receivedBytes"`
	Queued         int               `json:"queued"`
	QueuedBytes    int               `json:"queuedBytes"`
	Unacknowledged int               `json:"unacknowledged"`
	Dropped        map[string]uint64 `json:"dropped"`
	Lost           uint64            `json:"lost"`
	Reconnects     uint64            `json:"reconnects"`
	Failed         uint64            `json:"failed"`
	OtherTypes     bool              `json:"otherTypes"`
}

// Associations lists the associations of a node.
type Associations struct {
	Associations []Association `json:"associations"`
}

// Event is a membership event of the cluster, such as a member's change of status or a new leader.
type Event struct {
	Type   string  `json:"type"`
	Member *Member `json:"member,omitempty"`
	Role   string  `json:"role,omitempty"` // role whose leader has changed, if the event is about that
	Text   string  `json:"text"`
}

// RecordedEvent is an event with the time at which the node saw it.
type RecordedEvent struct {
	Time time.Time `json:"time"`
	Event
}

// EventHistory lists the latest events of the cluster.
type EventHistory struct {
	// Events holds the most recent cluster events, newest first. The first event that is ever
	// recorded describes the state of the cluster when the node's management started.
	Events []RecordedEvent `json:"events"`
}

// Lease is a lease that a node holds or waits for.
type Lease struct {
	Name  string     `json:"name"`
	Held  bool       `json:"held"` // whether this node holds the lease
	Token string     `json:"token,omitempty"`
	Until *time.Time `json:"until,omitempty"` // when the lease expires unless it is renewed
	// Holder that this node found when it last tried to acquire the lease.
	HeldBy string `json:"heldBy,omitempty"`
}

// Leases lists the leases of a node.
type Leases struct {
	Leases []Lease `json:"leases"`
}

// Member is a member of the cluster, with the field names of Akka Management.
type Member struct {
	Node    string   `json:"node"`
	NodeUID string   `json:"nodeUid"`
	Status  string   `json:"status"`
	Roles   []string `json:"roles"`
}

// Unreachable is an unreachable member, with the members that report it.
type Unreachable struct {
	Node       string   `json:"node"`
	ObservedBy []string `json:"observedBy"`
}

// Zone describes a zone other than the node's own, with its members.
type Zone struct {
	Zone        string   `json:"zone"`
	Unreachable bool     `json:"unreachable"`
	Members     []Member `json:"members"`
}

// Members is the membership as one node sees it.
type Members struct {
	SelfNode      string            `json:"selfNode"`
	Zone          string            `json:"zone,omitempty"`
	OtherZones    []Zone            `json:"otherZones,omitempty"`
	Members       []Member          `json:"members"`
	Unreachable   []Unreachable     `json:"unreachable"`
	Leader        string            `json:"leader,omitempty"`
	Oldest        string            `json:"oldest,omitempty"`
	OldestPerRole map[string]string `json:"oldestPerRole"`
}

// Seed is a member through which other nodes can join.
type Seed struct {
	Node    string   `json:"node"`
	NodeUID uint64   `json:"nodeUid"`
	Status  string   `json:"status"`
	Roles   []string `json:"roles"`
}

// Seeds lists the seeds that a node knows.
type Seeds struct {
	SelfNode  string `json:"selfNode"`
	SeedNodes []Seed `json:"seedNodes"`
}

// Singleton reports where a singleton runs.
type Singleton struct {
	Name string `json:"name"`
	Role string `json:"role,omitempty"`
	// Node is the node that runs the singleton. It is empty if none of the nodes that answered in
	// time runs it.
	Node  string `json:"node,omitempty"`
	Epoch string `json:"epoch,omitempty"`
}

// Singletons lists the singletons of a node.
type Singletons struct {
	Singletons []Singleton `json:"singletons"`
}

// DomainEvent is an Event with the fields that Akka Management sends.
type DomainEvent struct {
	Type   string       `json:"type"`
	Member *EventMember `json:"member,omitempty"`
	Role   string       `json:"role,omitempty"`
	Text   string       `json:"text"`
	// Address is the address of the new leader, if the event is a change of leader.
	Address string `json:"address,omitempty"`
	// PreviousStatus is the status that a removed member had before its removal.
	PreviousStatus string `json:"previousStatus,omitempty"`
	DataCenter     string `json:"dataCenter,omitempty"` // the zone whose reachability has changed
}

// EventMember is a Member with the fields that Akka Management sends in events.
type EventMember struct {
	Member
	UniqueAddress UniqueAddress `json:"uniqueAddress"`
	DataCenter    string        `json:"dataCenter"`
}

// UniqueAddress identifies one incarnation of a node.
type UniqueAddress struct {
	Address string `json:"address"`
	LongUID uint64 `json:"longUid"`
}
