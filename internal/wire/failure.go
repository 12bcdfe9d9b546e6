package wire

import "strings"

const (
	maxErrorText = 4 << 10
	// maxFacts bounds the number of facts about an error that are read.
	maxFacts = 32
)

// BoundedErrorText cuts the text of an error to the length that travels.
func BoundedErrorText(text string) string {
	if len(text) > maxErrorText {
		return strings.ToValidUTF8(text[:maxErrorText], "")
	}
	return text
}

// Facts are what the wire form says about an error besides its text and first code. The
// numbers are on the wire.
const (
	FactSentinel  = 1 // the code of a further sentinel
	FactDropped   = 2 // a DeadLetterError with this reason; for an answer a second byte follows
	FactPanic     = 3 // a PanicError
	FactNamed     = 4 // the registered error with this name
	FactRefused   = 5 // the error looks like a refusal, and no handler has passed it on
	FactHandled   = 6 // a handler has had the request; the next fact says so to release 0.4, and is skipped
	FactAbandoned = 7 // the failure isn't an answer of the handler, but the report that the handler has failed
)

// inDoubtName is the name of the error with which release 0.4 stops taking a refusal for proof.
const inDoubtName = "troupe.persistence.InDoubt"

// AppendFact appends a fact to a failure.
func AppendFact(b []byte, kind byte, value []byte) []byte {
	return AppendBytes(append(b, kind), value)
}

// AppendFailure appends the start of a failure: the code of its first sentinel or 0, and its text. Facts may follow.
func AppendFailure(b []byte, code uint64, text string) []byte {
	return AppendString(AppendUvarint(b, code), text)
}

// AppendHandled appends FactHandled in the form that all releases understand.
func AppendHandled(b []byte) []byte {
	b = AppendFact(b, FactHandled, nil)
	return AppendFact(b, FactNamed, []byte(inDoubtName))
}

// Failure reverses [AppendFailure].
func (r *Reader) Failure() (code uint64, text string) { return r.Uvarint(), r.String() }

// Outcome says whether a failure has FactRefused or FactHandled.
type Outcome struct{ Refused, Handled bool }

// Facts reads the facts of a failure, and calls other for each fact that isn't part of the outcome.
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
