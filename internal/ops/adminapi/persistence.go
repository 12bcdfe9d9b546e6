package adminapi

import (
	"encoding/json"
	"time"
)

// PersistenceIDs is a page of persistence ids.
type PersistenceIDs struct {
	IDs  []string `json:"ids"`
	Next string   `json:"next,omitempty"` // value of the parameter "after" for the next page
}

// StoredEvent is an event in the journal.
type StoredEvent struct {
	Seq   uint64          `json:"seq"`
	Name  string          `json:"name"`
	Time  *time.Time      `json:"time,omitempty"` // when the event was stored, by the writing node's clock
	Tags  []string        `json:"tags,omitempty"`
	Bytes int             `json:"bytes"`
	Event json.RawMessage `json:"event,omitempty"`
	// EventError explains why the event's content couldn't be included, for instance because this
	// program doesn't know its type.
	EventError string `json:"eventError,omitempty"`
}

// StoredEvents is a page of the events of one persistence id.
type StoredEvents struct {
	ID      string        `json:"id"`
	Highest uint64        `json:"highest"` // highest sequence number ever stored for the persistence id
	Events  []StoredEvent `json:"events"`
	Next    uint64        `json:"next,omitempty"`  // value of the parameter "from" for the next page
	Error   string        `json:"error,omitempty"` // error that prevented reading further events
}

// JournalProblem is a damaged or unreadable event or snapshot.
type JournalProblem struct {
	ID    string `json:"id"`
	Kind  string `json:"kind"`
	Seq   uint64 `json:"seq"` // sequence number of the affected event or snapshot
	Error string `json:"error"`
	Cure  string `json:"cure"`
}

// JournalProblems is the result of verifying the journal.
type JournalProblems struct {
	Problems []JournalProblem `json:"problems"`
	More     bool             `json:"more"` // whether there are more problems than the response lists
}

// Projection is the status of a projection.
type Projection struct {
	Name          string  `json:"name"`
	Node          string  `json:"node"`
	Path          string  `json:"path"` // path of the projection's actor
	Paused        bool    `json:"paused"`
	Offset        string  `json:"offset"`
	BehindSeconds float64 `json:"behindSeconds"`
	Handled       uint64  `json:"handled"`
	Skipped       uint64  `json:"skipped"`
	// Trouble explains why the projection makes no progress or doesn't answer.
	Trouble string `json:"trouble,omitempty"`
	// Stopped reports whether the projection has halted until an operator acts.
	Stopped    bool   `json:"stopped,omitempty"`
	Missed     uint64 `json:"missed,omitempty"`
	FailingID  string `json:"failingId,omitempty"`
	FailingSeq uint64 `json:"failingSeq,omitempty"`
	Temporary  bool   `json:"temporary,omitempty"`
}

// NodeError reports why a node didn't respond.
type NodeError struct {
	Node  string `json:"node"`
	Error string `json:"error"`
}

// Projections lists the projections of one node or of all nodes.
type Projections struct {
	Projections []Projection `json:"projections"`
	Unasked     []NodeError  `json:"unasked"` // nodes that didn't answer
}
