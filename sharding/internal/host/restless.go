package host

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// namedMax is how many entities of a remnant a [Restless] names.
const namedMax = 3

// Restless describes the entities of a remnant that haven't been at rest since their shard moved.
type Restless struct {
	Shard uint32
	// Count is the number of the entities, and IDs has the first few.
	Count uint32
	IDs   []string
}

// String names the entities.
func (r Restless) String() string {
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
func (r Restless) Append(b []byte) []byte {
	return appendIDs(wire.AppendUvarint(wire.AppendUvarint(b, uint64(r.Shard)), uint64(r.Count)), r.IDs)
}

// ReadRestless reverses [Restless.Append].
func ReadRestless(r *wire.Reader) Restless {
	return Restless{Shard: readShard(r), Count: uint32(min(r.Uvarint(), math.MaxInt32)), IDs: readIDs(r)}
}

// Restless returns the entities that linger on this node in voluntary moves that began at a time or earlier.
func (t *Table) Restless(beganBy time.Time) (all []Restless) {
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		for _, s := range r.remnants {
			ids := s.ids(func(e *record) bool { return !e.pid.IsZero() && !s.mover.moveOf(e).IsForced() })
			if len(ids) > 0 && !s.mover.began.After(beganBy) {
				all = append(all, Restless{Shard: s.number, Count: uint32(len(ids)), IDs: ids[:min(len(ids), namedMax)]})
			}
		}
		r.mu.Unlock()
	}
	return all
}
