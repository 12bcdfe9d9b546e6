package wire

// TraceMax is how long the trace of a message may be, in bytes.
const TraceMax = 255

// Traced is a message with its trace and metadata while it is in transit. It is the outermost of the
// runtime's wrappers around a message.
type Traced struct {
	Msg      any
	Trace    string
	Metadata Metadata
	Timers   TimerCounts
}

// Untrace returns a message without its trace, and the trace, which is empty if the
// message has none. Code that passes the message on needs [Split] instead.
func Untrace(msg any) (plain any, trace string) {
	if m, ok := msg.(*Traced); ok {
		return m.Msg, m.Trace
	}
	return msg, ""
}
