package wire

import "cmp"

// Carried is the trace and metadata that propagate from a message to the messages that it causes.
// The zero value carries nothing.
type Carried struct {
	Trace    string
	Metadata Metadata
	Timers   TimerCounts
}

// TimerCounts holds the number of consecutive timers through which the trace and the metadata have
// each propagated, so that a timer loop doesn't carry them forever. The counts are separate, so
// that a loop that sets a new trace for each job still drops its first caller's metadata. They
// aren't sent to other nodes.
type TimerCounts struct{ Trace, Metadata uint8 }

// IsZero reports whether c has neither a trace nor metadata.
func (c Carried) IsZero() bool { return c.Trace == "" && c.Metadata == "" }

// On returns msg with the trace and metadata of c attached. If msg already has a trace or metadata
// of its own, that takes precedence.
func (c Carried) On(msg any) any {
	if c.IsZero() {
		return msg
	}
	return c.wrap(msg)
}

func (c Carried) wrap(msg any) any {
	own, wrapped := msg.(*Traced)
	if !wrapped {
		return &Traced{Msg: msg, Trace: c.Trace, Metadata: c.Metadata, Timers: c.Timers}
	}
	merged := Traced{Msg: own.Msg, Trace: cmp.Or(own.Trace, c.Trace), Metadata: cmp.Or(own.Metadata, c.Metadata)}
	if merged.Trace == own.Trace && merged.Metadata == own.Metadata {
		return msg
	}
	merged.Timers = own.Timers
	if own.Metadata == "" {
		merged.Timers.Metadata = c.Timers.Metadata
	}
	if own.Trace == "" { // the message has metadata, and new metadata restarts both counts
		merged.Timers.Trace = min(own.Timers.Trace, c.Timers.Trace)
	}
	return new(merged)
}

// Split separates msg into the plain message and its attached trace and metadata. It is the inverse
// of [Carried.On].
func Split(msg any) (plain any, c Carried) {
	if m, ok := msg.(*Traced); ok {
		return m.Msg, Carried{m.Trace, m.Metadata, m.Timers}
	}
	return msg, Carried{}
}
