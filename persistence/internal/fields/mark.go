package fields

import (
	"encoding/json"

	"github.com/troupe-go/troupe/codec"
)

// Release 0.3 let applications remove a field without a tag, so an unknown field in its payloads is probably obsolete.
// Release 0.4 wrote the same bytes. Later releases mark their payloads, in a way that changes no value for any decoder.
// A mark beside the payload would show in the tags or the numbers of events, on which programs depend.

// MarkSize is the most bytes that the mark adds to a payload.
const MarkSize = 4

// Mark returns the payload with the mark, which says that its fields must be preserved. It may reuse payload. A payload
// stays without the mark if it can't have unknown fields, or if the mark might take it beyond sizeMax or its type's limit.
func (x *Index) Mark(reg *codec.Registry, name string, payload []byte, sizeMax int) []byte {
	r := x.root(reg, name)
	if r == nil || r.kind == opaque || len(payload)+MarkSize > min(sizeMax, r.sizeMax) {
		return payload
	}
	return r.syntax.mark(payload)
}

// Unmark returns a stored payload as the application's readers get it: without the mark of [Index.Mark]. It doesn't change
// the bytes of payload. If the type isn't registered, Unmark recognizes only JSON.
func Unmark(reg *codec.Registry, name string, payload []byte) []byte {
	if !(jsonText{}).isMarked(payload) && !(msgpack{}).isMarked(payload) {
		return payload
	}
	switch t, err := reg.Named(name); {
	case err != nil && json.Valid(payload), err == nil && t.EncodingID() == codec.IDJSON:
		return jsonText{}.unmark(payload)
	case err == nil && t.EncodingID() == codec.IDMsgpack:
		return msgpack{}.unmark(payload)
	}
	return payload
}

// IsMarked reports whether a payload has the mark of [Index.Mark].
func (x *Index) IsMarked(reg *codec.Registry, name string, payload []byte) bool {
	r := x.root(reg, name)
	return r != nil && r.kind != opaque && r.syntax.isMarked(payload)
}
