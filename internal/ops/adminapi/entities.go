package adminapi

import (
	"encoding/json"
	"time"
)

// EntityDetails is the place of an entity, and the parts that a request has asked for. Release 0.5 sends only the place.
type EntityDetails struct {
	Entity
	Source    *EntitySource    `json:"source,omitempty"`
	Host      *EntityHost      `json:"host,omitempty"`
	Stored    *EntityState     `json:"stored,omitempty"`
	Reminders *EntityReminders `json:"reminders,omitempty"`
	Stuck     *EntityMessages  `json:"stuck,omitempty"`
	History   *EntityHistory   `json:"history,omitempty"`
}

// EntitySource is the node that has read the parts.
type EntitySource struct {
	Node        string `json:"node"`
	HostsType   bool   `json:"hostsType"`   // it may host entities of the type, so it has their stores
	ShowsEvents bool   `json:"showsEvents"` // its management has a journal
}

// EntityHost says whether an entity is in memory.
type EntityHost struct {
	Node  string      `json:"node,omitempty"` // of its shard; empty: the shard has no host
	Runs  bool        `json:"runs"`
	Actor *Inspection `json:"actor,omitempty"`
	Error string      `json:"error,omitempty"` // why the host or the entity doesn't answer
}

// EntityState is the state that the stored events of an entity lead to.
type EntityState struct {
	Seq     uint64          `json:"seq"` // of the last event or record in the state; 0 without an error: nothing was ever stored
	Deleted bool            `json:"deleted,omitempty"`
	State   json.RawMessage `json:"state,omitempty"`
	Notes   []string        `json:"notes,omitempty"` // what State lacks
	Error   string          `json:"error,omitempty"` // why there is no State
}

// EntityReminders has the next reminders of an entity.
type EntityReminders struct {
	Reminders []EntityReminder `json:"reminders"` // at most 100, by their next attempt
	Total     int              `json:"total"`
	Error     string           `json:"error,omitempty"`
}

// EntityReminder is a reminder without its value.
type EntityReminder struct {
	Name         string    `json:"name"`
	Due          time.Time `json:"due"`
	Attempt      time.Time `json:"attempt"` // when the next delivery is tried
	Failures     int       `json:"failures"`
	EverySeconds float64   `json:"everySeconds,omitempty"`
	Cron         string    `json:"cron,omitempty"`
	Zone         string    `json:"zone,omitempty"`
	ValueType    string    `json:"valueType,omitempty"`
}

// EntityMessages has the durable messages to and from an entity that wait for a stuck receiver.
type EntityMessages struct {
	Messages []StuckMessage `json:"messages"`        // at most 100, those to the entity first
	Notes    []string       `json:"notes,omitempty"` // why messages may be missing
}

// StuckMessage is a durable message with the last failure of its receiver.
type StuckMessage struct {
	DurableMessage
	Cause string `json:"cause,omitempty"`
}

// EntityHistory is a page of the events of an entity, without Troupe's own records.
type EntityHistory struct {
	Events  []StoredEvent `json:"events"`            // oldest first
	Highest uint64        `json:"highest"`           // number of the last event or record that was ever stored
	Earlier uint64        `json:"earlier,omitempty"` // what before has to be for the previous page
	Deleted uint64        `json:"deleted,omitempty"` // the events up to this number are deleted; only on the oldest page
	Error   string        `json:"error,omitempty"`   // why events are missing
}
