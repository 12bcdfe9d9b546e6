package host

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// maxID is the maximum length of an entity id in bytes. Its escaped form, which is up to
// three times as long, is the name of the entity's actor.
const maxID = 170

// Prefixes of paths. They are a wire format.
const (
	// RefRoot begins the paths of all refs to entities.
	RefRoot = "/sharding/"
	// InboxRoot begins the paths at which nodes receive messages from other nodes.
	InboxRoot = "/sharding-inbox/"
)

func refPrefix(name string) string { return RefRoot + name + "/" }

// ErrInvalidID is wrapped by the errors of [CheckID].
var ErrInvalidID = codec.NewError("troupe.sharding.InvalidID", "invalid entity id")

// CheckID returns an error unless id is a valid entity id.
func CheckID(id string) error {
	if id == "" || len(id) > maxID {
		return fmt.Errorf("%w: %.40q has %d bytes: want 1 to %d", ErrInvalidID, id, len(id), maxID)
	}
	return nil
}

// Escape turns an id into the name of an actor. Characters that a path can't hold become
// %XX, so different ids have different names. url.PathUnescape reverses it.
func Escape(id string) string {
	if id == "." || id == ".." { // these have a special meaning in paths
		return strings.ReplaceAll(id, ".", "%2E")
	}
	const hex = "0123456789ABCDEF"
	plain := true
	for i := range len(id) {
		plain = plain && isPlain(id[i])
	}
	if plain {
		return id
	}
	var b strings.Builder
	for i := range len(id) {
		if c := id[i]; isPlain(c) {
			b.WriteByte(c)
		} else {
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		}
	}
	return b.String()
}

func isPlain(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("-_.+:@&=,!~", c) >= 0
}

// RegionRoot begins the path of a region, which ends with the name of its sharding.
const RegionRoot = "/system/sharding-"
