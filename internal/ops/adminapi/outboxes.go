package adminapi

import "time"

// Courier identifies the courier of a type of senders.
type Courier struct {
	Senders string `json:"senders"`
	Node    string `json:"node,omitempty"`    // empty: the courier wasn't found
	Trouble string `json:"trouble,omitempty"` // why the courier doesn't work, or doesn't answer
}

// Outbox is the backlog of one type of senders.
type Outbox struct {
	Courier
	Paused         bool            `json:"paused"`
	Moving         int             `json:"moving"`     // messages that are read and on their way
	LagSeconds     float64         `json:"lagSeconds"` // without the messages of stuck receivers
	StuckReceivers int             `json:"stuckReceivers"`
	StuckMessages  uint64          `json:"stuckMessages"`
	StuckSeconds   float64         `json:"stuckSeconds"` // the age of the oldest stuck message
	Stuck          []StuckReceiver `json:"stuck"`        // the first 100, oldest first
	Decided        uint64          `json:"decided"`      // since the courier started on its node, like the next two
	Retries        uint64          `json:"retries"`
	DeadLetters    uint64          `json:"deadLetters"`
}

// StuckReceiver is an entity that fails, is slow, or has parked messages.
type StuckReceiver struct {
	Receiver   string  `json:"receiver"` // the type and the id, such as account/42
	Messages   uint64  `json:"messages"`
	Parked     uint64  `json:"parked"`
	AgeSeconds float64 `json:"ageSeconds"`
	Failures   int     `json:"failures"`
	Cause      string  `json:"cause,omitempty"` // of the last failure
}

// Outboxes lists the outboxes of one node or of all.
type Outboxes struct {
	Outboxes []Outbox    `json:"outboxes"`
	Unasked  []NodeError `json:"unasked"` // nodes that didn't answer
}

// DurableMessage describes a durable message without its content.
type DurableMessage struct {
	From    string    `json:"from"`
	To      string    `json:"to"`
	Command string    `json:"command"` // the registered name
	Time    time.Time `json:"time"`    // when the message was stored, or refused if it is a dead letter
	Offset  string    `json:"offset"`
	Reason  string    `json:"reason,omitempty"` // of the refusal that a dead letter or a returned message reports
}

// MessageQueue has the first messages that one courier holds for a receiver, or the courier's latest dead letters.
type MessageQueue struct {
	Courier
	Stuck    *StuckReceiver   `json:"stuck,omitempty"`
	Messages []DurableMessage `json:"messages"` // at most 100, oldest first
}

// MessageQueues has a queue for each outbox of one node or of all.
type MessageQueues struct {
	Queues  []MessageQueue `json:"queues"`
	Unasked []NodeError    `json:"unasked"` // nodes that didn't answer
}
