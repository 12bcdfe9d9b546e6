package adminapi

import (
	"encoding/json"
	"time"
)

// LiveLog is one server-sent event of the live log.
type LiveLog struct {
	Lines []LogLine `json:"lines"` // oldest first
	Gap   bool      `json:"gap"`
	// Silent has the nodes that show no log, with the reason.
	Silent map[string]string `json:"silent"`
}

// LogLine is a line of a node's log.
type LogLine struct {
	Time    time.Time                  `json:"time"`
	Node    string                     `json:"node,omitempty"` // only where lines of several nodes come together
	Level   string                     `json:"level"`
	Logger  string                     `json:"logger,omitempty"` // the path of the actor that logged it
	Message string                     `json:"message"`
	Fields  map[string]json.RawMessage `json:"fields"`
}

// Log is a page of a node's log.
type Log struct {
	// Lines are the latest, oldest first.
	Lines []LogLine `json:"lines"`
	// Next is what the next request gives as after, to get only what has come since.
	Next uint64 `json:"next"`
	// Gap is true if lines are missing, because there were too many.
	Gap bool `json:"gap"`
}

// LogLevels has the log levels of a node.
type LogLevels struct {
	Level string            `json:"level"` // of the whole node
	Paths map[string]string `json:"paths"` // of actors that have their own
	// Writes is whether this node lets clients change them.
	Writes bool `json:"writes"`
}
