package adminapi

import (
	"encoding/json"
	"time"
)

// PersistenceIDs is a page of persistence ids.
type PersistenceIDs struct {
	IDs  []string `json:"ids"`
	Next string   `json:"next,omitempty"` // what after has to be for the next page
}

// StoredEvent is an event in the journal.
type StoredEvent struct {
	Seq   uint64          `json:"seq"`
	Name  string          `json:"name"`
	Time  *time.Time      `json:"time,omitempty"` // by the clock of its writer
	Tags  []string        `json:"tags,omitempty"`
	Bytes int             `json:"bytes"`
	Event json.RawMessage `json:"event,omitempty"`
	// EventError says why there is no Event, for instance because this program doesn't know its type.
	EventError string `json:"eventError,omitempty"`
}

// StoredEvents is a page of the events of one persistence id.
type StoredEvents struct {
	ID      string        `json:"id"`
	Highest uint64        `json:"highest"` // number of the last event that was ever stored
	Events  []StoredEvent `json:"events"`
	Next    uint64        `json:"next,omitempty"`  // what from has to be for the next page
	Error   string        `json:"error,omitempty"` // why the events end here
}

// JournalProblem is a damaged or unreadable event or snapshot.
type JournalProblem struct {
	ID    string `json:"id"`
	Kind  string `json:"kind"`
	Seq   uint64 `json:"seq"` // of the event or snapshot
	Error string `json:"error"`
	Cure  string `json:"cure"`
}

// JournalProblems is the result of verifying the journal.
type JournalProblems struct {
	Problems []JournalProblem `json:"problems"`
	More     bool             `json:"more"` // there are others
}

// Projection is the status of a projection.
type Projection struct {
	Name          string  `json:"name"`
	Node          string  `json:"node"`
	Path          string  `json:"path"` // of its actor
	Paused        bool    `json:"paused"`
	Offset        string  `json:"offset"`
	BehindSeconds float64 `json:"behindSeconds"`
	Handled       uint64  `json:"handled"`
	Skipped       uint64  `json:"skipped"`
	Trouble       string  `json:"trouble,omitempty"` // why it doesn't get on, or doesn't answer
	Stopped       bool    `json:"stopped,omitempty"` // it waits for an operator
	Missed        uint64  `json:"missed,omitempty"`
	FailingID     string  `json:"failingId,omitempty"`
	FailingSeq    uint64  `json:"failingSeq,omitempty"`
	Temporary     bool    `json:"temporary,omitempty"`
}

// NodeError says why a node didn't respond.
type NodeError struct {
	Node  string `json:"node"`
	Error string `json:"error"`
}

// Projections lists the projections of one node or of all.
type Projections struct {
	Projections []Projection `json:"projections"`
	Unasked     []NodeError  `json:"unasked"` // nodes that didn't answer
}
