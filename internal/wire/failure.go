package wire

import "strings"

const (
	maxErrorText = 4 << 10
	// maxFacts is the maximum number of facts (tagged attributes) that are read from an encoded
	// error.
	maxFacts = 32
)

// BoundedErrorText truncates an error text to the maximum length that is sent to other processes.
func BoundedErrorText(text string) string {
	if len(text) > maxErrorText {
		return strings.ToValidUTF8(text[:maxErrorText], "")
	}
	return text
}

// The kinds of facts. A fact is a tagged attribute of an encoded error, which follows the error's
// first sentinel code and its text. The values are part of the wire format.
const (
	// FactSentinel tags an attribute of an encoded error that holds the code of a further sentinel
	// error that it wraps.
	FactSentinel = 1
	// FactDropped means that the error wraps a DeadLetterError. Its first byte is the drop reason,
	// and a second byte is present if the dropped message was the answer.
	FactDropped = 2
	FactPanic   = 3 // the error wraps a PanicError
	FactNamed   = 4 // holds the name of a registered error that the error wraps
	// FactRefused means that the error indicates a refusal of this request, and wasn't merely
	// passed on by a handler.
	FactRefused = 5
	// FactHandled means that a handler has received the request. It is followed by a second fact, which
	// readers skip; see [AppendHandled].
	FactHandled = 6
	// FactAbandoned means that the failure is a notice that the request's handler has failed, not
	// an answer from that handler.
	FactAbandoned = 7
)

// inDoubtName is the value of the fact that follows FactHandled.
const inDoubtName = "troupe.persistence.InDoubt"

// AppendFact appends a fact, a tagged attribute such as [FactPanic], to the encoded error in b.
func AppendFact(b []byte, kind byte, value []byte) []byte {
	return AppendBytes(append(b, kind), value)
}

// AppendFailure appends the start of an encoded error: the code of the first sentinel error that it
// wraps, or 0, and its text. [AppendFact] can then add further attributes.
func AppendFailure(b []byte, code uint64, text string) []byte {
	return AppendString(AppendUvarint(b, code), text)
}

// AppendHandled adds to the encoded error in b that a handler has received the request. The second
// fact is a filler that must stay: release 0.11 skips one fact after FactHandled, and would otherwise
// misread or reject the error.
func AppendHandled(b []byte) []byte {
	b = AppendFact(b, FactHandled, nil)
	return AppendFact(b, FactNamed, []byte(inDoubtName))
}

// Failure reads the sentinel code and the error text that [AppendFailure] has written.
func (r *Reader) Failure() (code uint64, text string) { return r.Uvarint(), r.String() }

// Outcome records whether an encoded error marks its request as refused ([FactRefused]), or as
// received by a handler ([FactHandled]).
type Outcome struct{ Refused, Handled bool }

// Facts reads the tagged attributes of an encoded error. It returns FactRefused and FactHandled in
// o, and passes each remaining attribute to the function other.
func (r *Reader) Facts(other func(kind byte, value []byte)) (o Outcome) {
	for n := 0; n < maxFacts && r.Len() > 0 && r.Err() == nil; n++ {
		switch kind, value := r.Byte(), r.Bytes(); {
		case r.Err() != nil:
		case kind == FactRefused:
			o.Refused = true
		case kind == FactHandled:
			o.Handled = true
			_, _ = r.Byte(), r.Bytes()
		default:
			other(kind, value)
		}
	}
	return o
}
