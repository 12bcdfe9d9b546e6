package adminapi

import (
	"encoding/json"
	"time"
)

// SagaType holds the statistics of one saga type, summed over the nodes that its field Nodes lists.
type SagaType struct {
	Name           string   `json:"name"`
	Nodes          []string `json:"nodes"`  // addresses of the nodes that have started the saga type
	Parked         int      `json:"parked"` // number of parked sagas in the whole cluster
	InMemory       int      `json:"inMemory"`
	Overdue        int      `json:"overdue"` // number of step attempts still running long after timeout
	Started        uint64   `json:"started"`
	Completed      uint64   `json:"completed"`
	Compensated    uint64   `json:"compensated"`
	FailedAttempts uint64   `json:"failedAttempts"`
	Trouble        string   `json:"trouble,omitempty"` // why a node can't use the store of reminders
}

// SagaLimit describes a limit on the steps of sagas, and its use in the whole cluster.
type SagaLimit struct {
	Name string `json:"name"`
	// Total, PerKey, Starts and PeriodSeconds are the limit's bounds. A bound of 0 doesn't apply.
	Total              int     `json:"total"`
	PerKey             int     `json:"perKey"`
	Starts             int     `json:"starts"`
	PeriodSeconds      float64 `json:"periodSeconds"`
	InUse              int     `json:"inUse"`   // number of sagas that hold a permit
	Waiting            int     `json:"waiting"` // number of sagas that wait for a permit
	LongestWaitSeconds float64 `json:"longestWaitSeconds"`
	// RecentStarts is how many attempts count towards Starts now.
	RecentStarts int `json:"recentStarts"`
	// Trouble is why the limit didn't answer. If it is set, all numbers are unknown, and 0.
	Trouble string `json:"trouble,omitempty"`
}

// SagaTypes lists the saga types and the limits of one node or of all nodes.
type SagaTypes struct {
	Types   []SagaType  `json:"types"`
	Limits  []SagaLimit `json:"limits,omitempty"`
	Unasked []NodeError `json:"unasked"` // nodes that didn't answer
}

// Saga summarises the status and progress of one saga.
type Saga struct {
	Type   string `json:"type"`
	ID     string `json:"id"`
	Status string `json:"status"` // a status from package saga, SagaDeleted or SagaUnreadable
	Step   string `json:"step,omitempty"`
	// Failures is the number of failed attempts of the saga's current step.
	Failures     int       `json:"failures,omitempty"`
	Error        string    `json:"error,omitempty"`
	Incompatible bool      `json:"incompatible,omitempty"`
	InDoubt      bool      `json:"inDoubt,omitempty"` // parked while its last step may have taken effect
	Cause        string    `json:"cause,omitempty"`   // failure that made the saga start compensating
	Started      time.Time `json:"started,omitzero"`
	Updated      time.Time `json:"updated,omitzero"`
	Wake         time.Time `json:"wake,omitzero"`
	Deadline     time.Time `json:"deadline,omitzero"`
	Limit        string    `json:"limit,omitempty"` // limit whose permit the saga waits for
}

// Additional values of [Saga].Status, for a saga that has been deleted or can't be read. They are
// never stored.
const (
	SagaDeleted    = "deleted"
	SagaUnreadable = "unreadable"
)

// Sagas is a page of the sagas of one type.
type Sagas struct {
	Sagas []Saga `json:"sagas"`
	Next  string `json:"next,omitempty"` // value of the parameter "after" for the next page
}

// SagaDetails is a saga with its steps and its latest events.
type SagaDetails struct {
	Saga
	Steps []string `json:"steps"`
	Path  []string `json:"path,omitempty"` // steps that a branching saga has visited, in order
	// State is the saga's state. It is included only if the node exposes stored events.
	State   json.RawMessage `json:"state,omitempty"`
	History []SagaEvent     `json:"history"`
	Writes  bool            `json:"writes"` // whether the node allows clients to change the saga
}

// SagaEvent is one entry in the history of a saga.
type SagaEvent struct {
	Time  time.Time `json:"time"`
	Kind  string    `json:"kind"`
	Step  string    `json:"step,omitempty"`
	Error string    `json:"error,omitempty"`
}
