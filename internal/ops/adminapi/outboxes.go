package adminapi

import "time"

// Courier identifies the courier that delivers the durable messages of the entity type Senders.
type Courier struct {
	Senders string `json:"senders"`
	Node    string `json:"node,omitempty"`    // node that runs the courier; empty if it wasn't found
	Trouble string `json:"trouble,omitempty"` // why the courier doesn't work, or doesn't answer
}

// Outbox describes the undelivered durable messages of one sending entity type.
type Outbox struct {
	Courier
	Paused bool `json:"paused"`
	// Moving is the number of messages that have been read from the journal and are being
	// delivered.
	Moving int `json:"moving"`
	// LagSeconds is the delivery lag in seconds, ignoring the messages for stuck receivers.
	LagSeconds     float64         `json:"lagSeconds"`
	StuckReceivers int             `json:"stuckReceivers"`
	StuckMessages  uint64          `json:"stuckMessages"`
	StuckSeconds   float64         `json:"stuckSeconds"` // the age of the oldest stuck message
	Stuck          []StuckReceiver `json:"stuck"`        // up to 100 stuck receivers, oldest first
	// Decided is the number of messages that receivers have accepted or refused. Like Retries and
	// DeadLetters, it counts from the courier's start on its current node.
	Decided     uint64 `json:"decided"`
	Retries     uint64 `json:"retries"`
	DeadLetters uint64 `json:"deadLetters"`
}

// StuckReceiver describes an entity whose incoming durable messages are held up, because it fails,
// is slow, or has parked messages.
type StuckReceiver struct {
	Receiver   string  `json:"receiver"` // entity type and id of the receiver, such as account/42
	Messages   uint64  `json:"messages"`
	Parked     uint64  `json:"parked"`
	AgeSeconds float64 `json:"ageSeconds"`
	Failures   int     `json:"failures"`
	Cause      string  `json:"cause,omitempty"` // error of the last failed delivery to the receiver
}

// Outboxes lists the outboxes of one node or of all nodes.
type Outboxes struct {
	Outboxes []Outbox    `json:"outboxes"`
	Unasked  []NodeError `json:"unasked"` // nodes that didn't answer
}

// DurableMessage describes a durable message without its content.
type DurableMessage struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Command string `json:"command"` // wire name of the command that the message carries
	// When the durable message was stored or, for a dead letter, when its receiver refused it.
	Time   time.Time `json:"time"`
	Offset string    `json:"offset"`
	// The receiver's reason for a refusal; set if this message is a dead letter, or reports a
	// refusal back to the sender.
	Reason string `json:"reason,omitempty"`
}

// MessageQueue lists either the first messages that one courier holds for a receiver, or the
// courier's latest dead letters.
type MessageQueue struct {
	Courier
	Stuck    *StuckReceiver   `json:"stuck,omitempty"`
	Messages []DurableMessage `json:"messages"` // up to 100 durable messages, oldest first
}

// MessageQueues holds one MessageQueue for each outbox of one node or of all nodes.
type MessageQueues struct {
	Queues  []MessageQueue `json:"queues"`
	Unasked []NodeError    `json:"unasked"` // nodes that didn't answer
}
