package adminapi

import "time"

// Association is the traffic with one other node.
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

// Event is an event of the cluster.
type Event struct {
	Type   string  `json:"type"`
	Member *Member `json:"member,omitempty"`
	Role   string  `json:"role,omitempty"` // whose leader has changed
	Text   string  `json:"text"`
}

// RecordedEvent is an event with the time at which the node saw it.
type RecordedEvent struct {
	Time time.Time `json:"time"`
	Event
}

// EventHistory lists the latest events of the cluster.
type EventHistory struct {
	// Events are the latest, newest first. The first one ever is the state in which the
	// node's management found the cluster.
	Events []RecordedEvent `json:"events"`
}

// Lease is a lease that a node holds or waits for.
type Lease struct {
	Name   string     `json:"name"`
	Held   bool       `json:"held"` // by this node
	Token  string     `json:"token,omitempty"`
	Until  *time.Time `json:"until,omitempty"`  // if it isn't renewed
	HeldBy string     `json:"heldBy,omitempty"` // the owner that this node last found in its way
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

// Zone is a remote zone.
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

// Singleton says where a singleton runs.
type Singleton struct {
	Name  string `json:"name"`
	Role  string `json:"role,omitempty"`
	Node  string `json:"node,omitempty"` // none: it runs nowhere, as far as the others say in time
	Epoch string `json:"epoch,omitempty"`
}

// Singletons lists the singletons of a node.
type Singletons struct {
	Singletons []Singleton `json:"singletons"`
}

// DomainEvent is an Event with the fields that Akka Management sends.
type DomainEvent struct {
	Type           string       `json:"type"`
	Member         *EventMember `json:"member,omitempty"`
	Role           string       `json:"role,omitempty"`
	Text           string       `json:"text"`
	Address        string       `json:"address,omitempty"`        // of the new leader
	PreviousStatus string       `json:"previousStatus,omitempty"` // of a removed member
	DataCenter     string       `json:"dataCenter,omitempty"`     // the zone whose reachability has changed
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
