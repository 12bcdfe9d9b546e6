package wire

// TraceMax is the maximum length of a message's trace, in bytes.
const TraceMax = 255

// Traced is a message with its trace and metadata while it is in transit. It is the outermost of the
// runtime's wrappers around a message.
type Traced struct {
	Msg      any
	Trace    string
	Metadata Metadata
	Timers   TimerCounts
}

// Untrace returns the plain message in msg, and its trace, which may be empty. It discards the
// metadata, so code that forwards the message must use [Split] instead.
func Untrace(msg any) (plain any, trace string) {
	if m, ok := msg.(*Traced); ok {
		return m.Msg, m.Trace
	}
	return msg, ""
}
