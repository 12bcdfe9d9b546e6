package adminapi

import (
	"encoding/json"
	"time"
)

// EntityDetails holds the location of an entity, and the optional details that the request asked
// for.
type EntityDetails struct {
	Entity
	Source    *EntitySource    `json:"source,omitempty"`
	Host      *EntityHost      `json:"host,omitempty"`
	Stored    *EntityState     `json:"stored,omitempty"`
	Reminders *EntityReminders `json:"reminders,omitempty"`
	Stuck     *EntityMessages  `json:"stuck,omitempty"`
	History   *EntityHistory   `json:"history,omitempty"`
}

// EntitySource describes the node that collected the details of an entity.
type EntitySource struct {
	Node string `json:"node"`
	// Whether the answering node can host the entity's type, and so has access to that type's
	// stores.
	HostsType   bool `json:"hostsType"`
	ShowsEvents bool `json:"showsEvents"` // whether the node's management API can read the journal
}

// EntityHost reports whether an entity is running in memory, and on which node.
type EntityHost struct {
	Node  string      `json:"node,omitempty"` // host of the entity's shard; empty if the shard has none
	Runs  bool        `json:"runs"`
	Actor *Inspection `json:"actor,omitempty"`
	Error string      `json:"error,omitempty"` // why the host or the entity doesn't answer
}

// EntityState is the state of an entity, rebuilt from its stored events.
type EntityState struct {
	// Seq is the sequence number of the last event or internal record that the state includes. If
	// it is 0 and Error is empty, the entity has never stored anything.
	Seq     uint64          `json:"seq"`
	Deleted bool            `json:"deleted,omitempty"`
	State   json.RawMessage `json:"state,omitempty"`
	Notes   []string        `json:"notes,omitempty"` // notes on the parts that were omitted from State
	Error   string          `json:"error,omitempty"` // why the entity's state couldn't be included
}

// EntityReminders lists the upcoming reminders of an entity.
type EntityReminders struct {
	// Reminders holds up to 100 of the entity's reminders, sorted by their next delivery attempt.
	Reminders []EntityReminder `json:"reminders"`
	Total     int              `json:"total"`
	Error     string           `json:"error,omitempty"`
}

// EntityReminder describes one reminder, without the value that it carries.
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

// EntityMessages lists the durable messages to and from an entity that are waiting for a stuck
// receiver.
type EntityMessages struct {
	Messages []StuckMessage `json:"messages"`        // up to 100 stuck messages, incoming before outgoing
	Notes    []string       `json:"notes,omitempty"` // reasons why the list of messages may be incomplete
}

// StuckMessage is a durable message with the last failure of its receiver.
type StuckMessage struct {
	DurableMessage
	Cause string `json:"cause,omitempty"`
}

// EntityHistory is one page of an entity's stored events, without Troupe's internal records.
type EntityHistory struct {
	Events []StoredEvent `json:"events"` // the events of this page, oldest first
	// Highest is the highest sequence number that the entity has ever stored.
	Highest uint64 `json:"highest"`
	// Earlier is the value to pass as the parameter "before" in order to get the page of older
	// events.
	Earlier uint64 `json:"earlier,omitempty"`
	// Deleted is the sequence number up to which the entity's events have been deleted. It is set
	// only on the oldest page.
	Deleted uint64 `json:"deleted,omitempty"`
	Error   string `json:"error,omitempty"` // why some events of this page couldn't be read
}
