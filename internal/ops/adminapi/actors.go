package adminapi

import (
	"encoding/json"
	"time"
)

// Actor is a summary of one actor.
type Actor struct {
	Path          string  `json:"path"`
	Depth         int     `json:"depth"`
	Waiting       int     `json:"waiting"`
	OldestSeconds float64 `json:"oldestSeconds"`
	Busy          bool    `json:"busy"`
	Processed     uint64  `json:"processed"`
	Restarts      int     `json:"restarts"`
	Children      int     `json:"children,omitempty"` // only in the order of the tree
}

// Actors is a page of actors.
type Actors struct {
	Actors []Actor `json:"actors"`
	Total  int     `json:"total"`
	Next   int     `json:"next,omitempty"` // offset of the next page
}

// Inspection is one actor in detail, with the result of its Inspect method.
type Inspection struct {
	Actor
	Type       string          `json:"type"`
	Stashed    int             `json:"stashed"`
	Timers     int             `json:"timers"`
	Watching   int             `json:"watching"`
	Watchers   int             `json:"watchers"`
	Behaviours int             `json:"behaviours"`
	State      json.RawMessage `json:"state,omitempty"`
	StateError string          `json:"stateError,omitempty"`
	StateNotes []string        `json:"stateNotes,omitempty"` // what a partial State lacks
}

// AskCycle is an ask that failed because it would have deadlocked.
type AskCycle struct {
	Time time.Time `json:"time"`
	Way  string    `json:"way"` // the paths of the actors, each asking the next one
}

// AskCycles lists the latest ask cycles of a node.
type AskCycles struct {
	// AskCycles are the latest, newest first.
	AskCycles []AskCycle `json:"askCycles"`
}

// DeadLetter is an undelivered message, without its content.
type DeadLetter struct {
	Time    time.Time `json:"time"`
	Reason  string    `json:"reason"`
	Message string    `json:"message"` // its Go type
	To      string    `json:"to"`
	From    string    `json:"from,omitempty"`
}

// DeadLetters summarises the dead letters of a node.
type DeadLetters struct {
	// Counts has all dead letters since the start by reason, with those of protocols.
	Counts map[string]uint64 `json:"counts"`
	// Letters are the latest, newest first.
	Letters []DeadLetter `json:"letters"`
	// Skipped is how many are missing because there were too many in one second.
	Skipped uint64 `json:"skipped"`
}

// Reply is the reply of an actor to a client's message.
type Reply struct {
	Type        string          `json:"type"` // the name under which it is registered, or else that in Go
	Answer      json.RawMessage `json:"answer,omitempty"`
	AnswerError string          `json:"answerError,omitempty"` // why there is no Answer
}

// Service is a service key with its actors.
type Service struct {
	Key    string   `json:"key"` // name and type of the messages
	Total  int      `json:"total"`
	Actors []string `json:"actors"` // 100 of them at most
}

// Services is a page of services.
type Services struct {
	Services []Service `json:"services"`
	Next     string    `json:"next,omitempty"` // what after has to be for the next page
}

// Topic is a topic with its subscribers.
type Topic struct {
	Key         string   `json:"key"`
	Total       int      `json:"total"`       // subscribers on this node
	Subscribers []string `json:"subscribers"` // 100 of them at most
	Nodes       []string `json:"nodes"`       // other nodes that have subscribers
}

// Topics is a page of topics.
type Topics struct {
	Topics []Topic `json:"topics"`
	Next   string  `json:"next,omitempty"`
}

// SlowTurn is a message that took an actor too long.
type SlowTurn struct {
	Time  time.Time `json:"time"`
	Actor string    `json:"actor"`
	For   string    `json:"for"` // how long the turn had lasted when it was noticed
	Stack string    `json:"stack"`
}

// SlowTurns lists the latest slow turns of a node.
type SlowTurns struct {
	// SlowTurns are the latest, newest first.
	SlowTurns []SlowTurn `json:"slowTurns"`
}
