package fields

import (
	"encoding/json"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Troupe 0.3 let applications remove a field without declaring the removal, so an unknown field in
// a payload of that time is probably obsolete. Payloads of Troupe 0.4 look the same. Later releases
// mark their payloads, using an equivalent encoding that every decoder reads as the same value. The
// mark is inside the payload because anything else would change the tags or sequence numbers of
// events, on which programs depend.

// MarkSize is the maximum number of bytes that [Index.Mark] adds to a payload.
const MarkSize = 4

// Mark adds a marker to payload, an encoded value with the wire name name, which shows that Troupe
// 0.5 or later wrote it. The marker matters when a release of the program reads the payload and
// doesn't know some of its fields: it tells that release to preserve them.
//
// The marker doesn't change the decoded value. Mark may modify payload in place. It adds no marker
// if the type can't have unknown fields, or if the result might exceed sizeMax or the type's size
// limit.
func (x *Index) Mark(reg *codec.Registry, name string, payload []byte, sizeMax int) []byte {
	r := x.root(reg, name)
	if r == nil || r.kind == opaque || len(payload)+MarkSize > min(sizeMax, r.sizeMax) {
		return payload
	}
	return r.syntax.mark(payload)
}

// Unmark returns payload without the mark of [Index.Mark], for delivery to the application's
// readers. It doesn't modify payload. If the type isn't registered, Unmark can remove the mark only
// from JSON.
func Unmark(reg *codec.Registry, name string, payload []byte) []byte {
	if !(jsonText{}).isMarked(payload) && !(msgpack{}).isMarked(payload) {
		return payload
	}
	switch t, err := reg.Named(name); {
	case err != nil && json.Valid(payload), err == nil && t.EncodingID() == wire.EncodingJSON:
		return jsonText{}.unmark(payload)
	case err == nil && t.EncodingID() == wire.EncodingMsgpack:
		return msgpack{}.unmark(payload)
	}
	return payload
}

// IsMarked reports whether payload has the marker that [Index.Mark] adds, which shows that Troupe
// 0.5 or later wrote it. name is the payload's wire name.
func (x *Index) IsMarked(reg *codec.Registry, name string, payload []byte) bool {
	r := x.root(reg, name)
	return r != nil && r.kind != opaque && r.syntax.isMarked(payload)
}
