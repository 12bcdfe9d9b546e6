package host

import (
	"fmt"
	"math"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// NeverIdle describes the entities of a remnant that haven't been at rest since their shard moved.
type NeverIdle struct {
	Shard uint32
	// Count is the number of the entities, and IDs has the first few.
	Count uint32
	IDs   []string
}

// String names the entities.
func (r NeverIdle) String() string {
	var names []string
	for _, id := range r.IDs {
		names = append(names, fmt.Sprintf("%q", id))
	}
	text := strings.Join(names, ", ")
	if more := int(r.Count) - len(r.IDs); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// Append appends the shard, the count and the ids.
func (r NeverIdle) Append(b []byte) []byte {
	return appendIDs(wire.AppendUvarint(wire.AppendUvarint(b, uint64(r.Shard)), uint64(r.Count)), r.IDs)
}

// ReadNeverIdle reverses [NeverIdle.Append].
func ReadNeverIdle(r *wire.Reader) NeverIdle {
	return NeverIdle{Shard: readShard(r), Count: uint32(min(r.Uvarint(), math.MaxInt32)), IDs: readIDs(r)}
}
