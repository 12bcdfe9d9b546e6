package wire

import "cmp"

// Carried is what a message passes on to the messages that it causes. The zero value is nothing.
type Carried struct {
	Trace    string
	Metadata Metadata
	Timers   TimerCounts
}

// TimerCounts holds how many timers in a row have passed on the trace, and how many the metadata.
// The counts are separate, so that a loop which sets a new trace for each job still loses its first
// caller's metadata. They aren't sent to other nodes.
type TimerCounts struct{ Trace, Metadata uint8 }

// IsZero reports whether there is nothing to pass on.
func (c Carried) IsZero() bool { return c.Trace == "" && c.Metadata == "" }

// On returns a message that carries c. A trace or metadata that msg has already stays.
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

// Split is the inverse of [Carried.On].
func Split(msg any) (plain any, c Carried) {
	if m, ok := msg.(*Traced); ok {
		return m.Msg, Carried{m.Trace, m.Metadata, m.Timers}
	}
	return msg, Carried{}
}
