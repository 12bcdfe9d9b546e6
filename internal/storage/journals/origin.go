package journals

import (
	"encoding/binary"
	"encoding/hex"
	"hash/fnv"
	"strings"
)

// Origin describes where an id comes from if Troupe has made it, and distinguishes ids that share a
// stored key. Its highest byte is an [OriginKind]. It is zero for the ids that a program makes itself.
//
// The origin isn't part of the stored key, so the keys that durable producers have stored before
// release 0.11 still match.
type Origin uint64

// OriginKind is the kind of sender that has made an id. The values are stored.
type OriginKind byte

// The kinds of origin. None equals requestMark, so a reader can tell a stored [Origin] from a [Request].
const (
	DurableProducer  OriginKind = 'd' // a producer of package delivery that stores its messages
	VolatileProducer OriginKind = 'v' // a producer of package delivery that isn't durable
	Reminder         OriginKind = 'm' // an occurrence of a reminder
	// These kinds are results of [Origin.OfSecondSteps].
	DurableSecondSteps  OriginKind = 'D'
	VolatileSecondSteps OriginKind = 'V'
)

// OriginSize is the number of bytes of a stored [Origin].
const OriginSize = 8

// NewOrigin returns an origin of the given kind. It keeps the lowest 56 bits of distinction.
func NewOrigin(kind OriginKind, distinction uint64) Origin {
	return Origin(kind)<<56 | Origin(distinction)&(1<<56-1)
}

// For returns an origin of the same kind that is specific to the type of command with the given name.
func (o Origin) For(name string) Origin {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	return NewOrigin(o.Kind(), uint64(o)+hash.Sum64())
}

// OfSecondSteps returns the origin under which an entity remembers that it has stored a second step of a
// delivery with the origin o, whatever the type of that step.
func (o Origin) OfSecondSteps() Origin {
	if o.Kind() == DurableProducer {
		return NewOrigin(DurableSecondSteps, uint64(o))
	}
	return NewOrigin(VolatileSecondSteps, uint64(o))
}

// Kind returns the kind of o, or 0 if o is zero.
func (o Origin) Kind() OriginKind { return OriginKind(o >> 56) }

// IsDelivery reports whether o belongs to the id of a reliable delivery.
func (o Origin) IsDelivery() bool { return o.Kind() == DurableProducer || o.Kind() == VolatileProducer }

// Append appends the stored form of o to b. The zero Origin takes no bytes.
func (o Origin) Append(b []byte) []byte {
	if o == 0 {
		return b
	}
	return binary.BigEndian.AppendUint64(b, uint64(o))
}

// ReadOrigin returns the Origin at the beginning of b, or 0 if there is none of a known kind.
func ReadOrigin(b []byte) Origin {
	if len(b) < OriginSize {
		return 0
	}
	switch o := Origin(binary.BigEndian.Uint64(b)); o.Kind() {
	case DurableProducer, VolatileProducer, Reminder, DurableSecondSteps, VolatileSecondSteps:
		return o
	}
	return 0
}

// originMark precedes the origin in the key of a delivery's persistence.CommandID. It is valid text for
// any codec or database. Its control character keeps it out of HTTP headers, such as Idempotency-Key.
const originMark = "\x1ftroupe:"

// JoinKey returns the key of a delivery's persistence.CommandID, which consists of the key to store and
// the origin. The origin has to be part of that string, because a program may copy the id's fields into a
// command of its own, and send that to another node.
func JoinKey(stored string, o Origin) string {
	var binaryForm [OriginSize]byte
	var text [2 * OriginSize]byte
	return stored + originMark + string(hex.AppendEncode(text[:0], o.Append(binaryForm[:0])))
}

// SplitKey reverses [JoinKey], even if a program has added text before or after its result. Any other
// key is returned unchanged, with the zero Origin.
func SplitKey(key string) (stored string, _ Origin) {
	if strings.IndexByte(key, originMark[0]) < 0 { // much faster than Cut, and true for nearly all requests
		return key, 0
	}
	before, rest, _ := strings.Cut(key, originMark)
	if before == "" || len(rest) < 2*OriginSize {
		return key, 0
	}
	var binaryForm [OriginSize]byte
	_, err := hex.Decode(binaryForm[:], []byte(rest[:2*OriginSize]))
	if o := ReadOrigin(binaryForm[:]); err == nil && o.IsDelivery() {
		return before + rest[2*OriginSize:], o
	}
	return key, 0
}
