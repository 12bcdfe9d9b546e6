package adminapi

import (
	"encoding/json"
	"time"
)

// SagaType has the figures of one type of sagas, summed over Nodes.
type SagaType struct {
	Name           string   `json:"name"`
	Nodes          []string `json:"nodes"`  // that have started the type
	Parked         int      `json:"parked"` // in the whole cluster
	InMemory       int      `json:"inMemory"`
	Overdue        int      `json:"overdue"` // attempts that ignore their timeout
	Started        uint64   `json:"started"`
	Completed      uint64   `json:"completed"`
	Compensated    uint64   `json:"compensated"`
	FailedAttempts uint64   `json:"failedAttempts"`
	Trouble        string   `json:"trouble,omitempty"` // why a node can't use the store of reminders
}

// SagaTypes lists the types of sagas of one node or of all.
type SagaTypes struct {
	Types   []SagaType  `json:"types"`
	Unasked []NodeError `json:"unasked"` // nodes that didn't answer
}

// Saga describes a saga.
type Saga struct {
	Type         string    `json:"type"`
	ID           string    `json:"id"`
	Status       string    `json:"status"` // that of package saga, SagaDeleted or SagaUnreadable
	Step         string    `json:"step,omitempty"`
	Failures     int       `json:"failures,omitempty"` // of the current step
	Error        string    `json:"error,omitempty"`
	Incompatible bool      `json:"incompatible,omitempty"`
	Cause        string    `json:"cause,omitempty"` // of the compensation
	Started      time.Time `json:"started,omitzero"`
	Updated      time.Time `json:"updated,omitzero"`
	Wake         time.Time `json:"wake,omitzero"`
	Deadline     time.Time `json:"deadline,omitzero"`
}

// Values of [Saga].Status that no stored saga has.
const (
	SagaDeleted    = "deleted"
	SagaUnreadable = "unreadable"
)

// Sagas is a page of the sagas of one type.
type Sagas struct {
	Sagas []Saga `json:"sagas"`
	Next  string `json:"next,omitempty"` // what after has to be for the next page
}

// SagaDetails is a saga with its steps and its latest events.
type SagaDetails struct {
	Saga
	Steps   []string        `json:"steps"`
	Path    []string        `json:"path,omitempty"`  // the visits of a branching saga
	State   json.RawMessage `json:"state,omitempty"` // only if the node shows stored events
	History []SagaEvent     `json:"history"`
	Writes  bool            `json:"writes"` // clients may change the saga
}

// SagaEvent is something that has happened to a saga.
type SagaEvent struct {
	Time  time.Time `json:"time"`
	Kind  string    `json:"kind"`
	Step  string    `json:"step,omitempty"`
	Error string    `json:"error,omitempty"`
}
