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
	// Children is the actor's number of children. It is set only in listings in tree order.
	Children int `json:"children,omitempty"`
}

// Actors is one page of the list of a node's actors.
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
	// StateNotes describes the parts of the actor's state that were omitted from the field State.
	StateNotes []string `json:"stateNotes,omitempty"`
}

// AskCycle is an ask that failed because it would have deadlocked.
type AskCycle struct {
	Time time.Time `json:"time"`
	Way  string    `json:"way"` // paths of the actors in the cycle; each asks the next
}

// AskCycles lists the latest ask cycles of a node.
type AskCycles struct {
	// AskCycles holds the most recent ask cycles, newest first.
	AskCycles []AskCycle `json:"askCycles"`
}

// DeadLetter is an undelivered message, without its content.
type DeadLetter struct {
	Time    time.Time `json:"time"`
	Reason  string    `json:"reason"`
	Message string    `json:"message"` // Go type of the undelivered message
	To      string    `json:"to"`
	From    string    `json:"from,omitempty"`
	// ToDescription and FromDescription are the log's words for a ref that tells a reader nothing,
	// such as "an ask that has ended". They are empty for other refs.
	ToDescription   string `json:"toDescription,omitempty"`
	FromDescription string `json:"fromDescription,omitempty"`
	// FailedNode is the member that failed at about that time, if a member's failure can cause the
	// reason. The ref of an entity or a singleton doesn't name the node that hosted it.
	FailedNode string `json:"failedNode,omitempty"`
}

// DeadLetters summarises the dead letters of a node.
type DeadLetters struct {
	// Counts is the number of dead letters for each reason since the node started, including the
	// messages of Troupe's own protocols.
	Counts map[string]uint64 `json:"counts"`
	// Towards has, for each reason, the number of those dead letters that were on their way to each
	// other node.
	Towards map[string]map[string]uint64 `json:"towards"`
	// Letters holds the most recent dead letters, newest first.
	Letters []DeadLetter `json:"letters"`
	// Skipped is the number of dead letters that weren't recorded, because too many occurred in one
	// second.
	Skipped uint64 `json:"skipped"`
}

// Reply is the reply of an actor to a client's message.
type Reply struct {
	Type   string          `json:"type"` // wire name of the reply, or its Go type if unregistered
	Answer json.RawMessage `json:"answer,omitempty"`
	// AnswerError explains why the actor's reply couldn't be included in the field Answer.
	AnswerError string `json:"answerError,omitempty"`
}

// Service is a service key with its actors.
type Service struct {
	Key    string   `json:"key"` // service key: the service's name and its message type
	Total  int      `json:"total"`
	Actors []string `json:"actors"` // up to 100 of the actors registered under the key
}

// Services is one page of the list of service keys.
type Services struct {
	Services []Service `json:"services"`
	Next     string    `json:"next,omitempty"` // value of the parameter "after" for the next page
}

// Topic is a topic with its subscribers.
type Topic struct {
	Key         string   `json:"key"`
	Total       int      `json:"total"`       // number of the topic's subscribers on this node
	Subscribers []string `json:"subscribers"` // up to 100 of the topic's subscribers on this node
	Nodes       []string `json:"nodes"`       // other nodes that have subscribers
}

// Topics is a page of topics.
type Topics struct {
	Topics []Topic `json:"topics"`
	Next   string  `json:"next,omitempty"`
}

// SlowTurn records that an actor took too long to handle a message.
type SlowTurn struct {
	Time    time.Time `json:"time"`
	Actor   string    `json:"actor"`
	Message string    `json:"message,omitempty"` // Go type of the message, if the actor was handling one
	For     string    `json:"for"`               // how long the turn had lasted when it was noticed
	Stack   string    `json:"stack"`
}

// SlowTurns lists the latest slow turns of a node.
type SlowTurns struct {
	// SlowTurns holds the most recent slow turns, newest first.
	SlowTurns []SlowTurn `json:"slowTurns"`
}
