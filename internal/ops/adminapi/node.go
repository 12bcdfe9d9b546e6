package adminapi

import "time"

// Figures holds the summary statistics of one node. Its counters count from the start of the
// process.
type Figures struct {
	Time          time.Time `json:"time"` // sample time by the node's clock, for computing rates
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
	// Findings holds the doctor's findings for the node. Warnings repeats the Problem text of each.
	Findings []Finding     `json:"findings"`
	Types    []TypeFigures `json:"types"`
}

// Node holds the statistics of one member. F is a type parameter so that the server can forward
// them as raw JSON, which preserves the fields that other releases add.
type Node[F any] struct {
	Node    string `json:"node"`
	Figures F      `json:"figures"`         // the member's statistics; null if the member didn't answer
	Error   string `json:"error,omitempty"` // why the node didn't answer
}

// Nodes is one page of the list of members, with their statistics.
type Nodes[F any] struct {
	Nodes []Node[F] `json:"nodes"`
	Total int       `json:"total"`
	Next  int       `json:"next,omitempty"` // offset of the next page
}

// Server describes the management server of one member.
type Server struct {
	Node string `json:"node"`
	// URL is the address of the member's dashboard. It is empty if the member has no management port
	// of its own.
	URL     string `json:"url,omitempty"`
	Local   bool   `json:"local,omitempty"` // whether only the member's own machine can open URL
	Journal bool   `json:"journal"`         // whether the member shows stored events
}

// Servers lists the management servers of the members.
type Servers struct {
	Servers []Server    `json:"servers"`
	Unasked []NodeError `json:"unasked"`
}

// Runtime holds the statistics of the Go runtime. A limit of 0 means no limit. Counters count from
// the start of the process.
type Runtime struct {
	Time    time.Time `json:"time"`
	Version string    `json:"version"` // Go version that the program was built with

	Goroutines uint64 `json:"goroutines"`
	Runnable   uint64 `json:"runnable"` // number of goroutines that are waiting for a processor
	Threads    uint64 `json:"threads"`

	MaxProcs        int     `json:"maxProcs"`        // value of GOMAXPROCS
	Processors      int     `json:"processors"`      // number of processors of the machine
	GroupProcessors float64 `json:"groupProcessors"` // CPU limit of the process's cgroup, in processors

	HeapBytes     uint64 `json:"heapBytes"`
	HeapGoalBytes uint64 `json:"heapGoalBytes"` // target heap size for the end of the next GC cycle
	TotalBytes    uint64 `json:"totalBytes"`    // all memory held by Go, including stacks and runtime data
	MemoryLimit   int64  `json:"memoryLimit"`   // value of GOMEMLIMIT, in bytes
	GroupMemory   int64  `json:"groupMemory"`   // memory limit of the process's cgroup, in bytes

	GOGC           int64   `json:"gogc"` // value of GOGC, in percent; -1 if the GC is off
	Collections    uint64  `json:"collections"`
	PauseSeconds   float64 `json:"pauseSeconds"` // total duration of the GC's stop-the-world pauses
	CollectShare   float64 `json:"collectShare"` // the GC's share of the CPU time used since the start
	BusySeconds    float64 `json:"busySeconds"`  // total CPU time that the process has used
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

// Health holds the results of one node's health probes, and the doctor's findings.
type Health struct {
	Node     string    `json:"node"`
	Status   string    `json:"status"` // severity of the worst finding: ok, warning or critical
	Alive    Probe     `json:"alive"`
	Ready    Probe     `json:"ready"`
	Findings []Finding `json:"findings"`
}

// Probe is the result of /alive or /ready.
type Probe struct {
	OK     bool   `json:"ok"`
	Detail string `json:"detail"` // reason why the probe failed
}
