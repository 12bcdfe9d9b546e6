package adminapi

import (
	"encoding/json"
	"time"
)

// LiveLog is one server-sent event of the live log.
type LiveLog struct {
	Lines []LogLine `json:"lines"` // new log lines, oldest first
	Gap   bool      `json:"gap"`
	// Silent maps the address of each node whose log couldn't be fetched to the reason.
	Silent map[string]string `json:"silent"`
}

// LogLine is a line of a node's log.
type LogLine struct {
	Time time.Time `json:"time"`
	// Node is the node that logged the line. It is set only if the logs of several nodes are
	// merged.
	Node    string                     `json:"node,omitempty"`
	Level   string                     `json:"level"`
	Logger  string                     `json:"logger,omitempty"` // path of the actor that logged the line
	Message string                     `json:"message"`
	Fields  map[string]json.RawMessage `json:"fields"`
}

// Log is a page of a node's log.
type Log struct {
	// Lines holds the most recent log lines, oldest first.
	Lines []LogLine `json:"lines"`
	// Next is the value to pass as the parameter "after" in the next request, to receive only newer
	// lines.
	Next uint64 `json:"next"`
	// Gap is true if lines are missing, because there were too many.
	Gap bool `json:"gap"`
}

// LogLevels holds the log levels of a node.
type LogLevels struct {
	Level string            `json:"level"` // log level of the whole node
	Paths map[string]string `json:"paths"` // log levels that override the node's, by actor path
	// Writes reports whether this node allows clients to change its log levels.
	Writes bool `json:"writes"`
}
