package adminapi

import "time"

// Figures summarises one node. Counters start with the process.
type Figures struct {
	Time          time.Time `json:"time"` // by the node's own clock, for rates
	Version       string    `json:"version,omitempty"`
	Warnings      []string  `json:"warnings"`
	Shards        int       `json:"shards"`
	Entities      int       `json:"entities"`
	Waiting       int       `json:"waiting"`
	Sent          uint64    `json:"sent"`
	Received      uint64    `json:"received"`
	SentBytes     uint64    `json:"sentBytes"`
	ReceivedBytes uint64    `json:"receivedBytes"`
	QueuedBytes   int       `json:"queuedBytes"`
	DeadLetters   uint64    `json:"deadLetters"`
	MailboxBytes  int64     `json:"mailboxBytes"`
	HeapBytes     uint64    `json:"heapBytes"`
	Goroutines    int       `json:"goroutines"`
	// CPU is the share of processor time in use, if package clustermetrics measures it.
	CPU *float64 `json:"cpu,omitempty"`
	// MailboxMessages is the number of messages in all mailboxes.
	MailboxMessages int `json:"mailboxMessages"`
	// Findings are those of the doctor; Warnings has their problems.
	Findings []Finding     `json:"findings"`
	Types    []TypeFigures `json:"types"`
}

// Node has the figures of one member. The server passes them on undecoded, so that the
// fields of other versions survive.
type Node[F any] struct {
	Node    string `json:"node"`
	Figures F      `json:"figures"`         // null: there is an error
	Error   string `json:"error,omitempty"` // why the node didn't answer
}

// Nodes is a page of members with their figures.
type Nodes[F any] struct {
	Nodes []Node[F] `json:"nodes"`
	Total int       `json:"total"`
	Next  int       `json:"next,omitempty"` // offset of the next page
}

// Runtime is what Go's runtime reports. A limit of 0 means none. Counters start with the process.
type Runtime struct {
	Time    time.Time `json:"time"`
	Version string    `json:"version"` // of Go

	Goroutines uint64 `json:"goroutines"`
	Runnable   uint64 `json:"runnable"` // goroutines that wait for a processor
	Threads    uint64 `json:"threads"`

	MaxProcs        int     `json:"maxProcs"`        // GOMAXPROCS
	Processors      int     `json:"processors"`      // of the machine
	GroupProcessors float64 `json:"groupProcessors"` // that the control group may keep busy

	HeapBytes     uint64 `json:"heapBytes"`
	HeapGoalBytes uint64 `json:"heapGoalBytes"` // at which the next collection ends
	TotalBytes    uint64 `json:"totalBytes"`    // that Go holds, with stacks and its own data
	MemoryLimit   int64  `json:"memoryLimit"`   // GOMEMLIMIT
	GroupMemory   int64  `json:"groupMemory"`   // limit of the control group

	GOGC           int64   `json:"gogc"` // percent; -1: off
	Collections    uint64  `json:"collections"`
	PauseSeconds   float64 `json:"pauseSeconds"` // for which collections stopped the process
	CollectShare   float64 `json:"collectShare"` // of the processor time since the start, for collections
	BusySeconds    float64 `json:"busySeconds"`  // processor time that everything took
	AllocatedBytes uint64  `json:"allocatedBytes"`
}

// Finding is the JSON form of a finding of the doctor.
type Finding struct {
	Rule     string    `json:"rule"`
	Critical bool      `json:"critical"`
	Problem  string    `json:"problem"`
	Cure     string    `json:"cure"`
	Setting  bool      `json:"setting,omitempty"`
	Since    time.Time `json:"since,omitzero"`
}

// Findings lists the findings of one node, critical findings first.
type Findings struct {
	Findings []Finding `json:"findings"`
}

// Settings is the effective configuration of a node, by configuration key.
type Settings struct {
	Settings map[string]string `json:"settings"`
}

// Health is the state of one node.
type Health struct {
	Node     string    `json:"node"`
	Status   string    `json:"status"` // ok, warning or critical: the worst finding
	Alive    Probe     `json:"alive"`
	Ready    Probe     `json:"ready"`
	Findings []Finding `json:"findings"`
}

// Probe is the result of /alive or /ready.
type Probe struct {
	OK     bool   `json:"ok"`
	Detail string `json:"detail"` // why not
}
