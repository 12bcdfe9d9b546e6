package crdt

import (
	"cmp"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// Register is a last-writer-wins register. The zero Register has never been set.
type Register struct {
	// Time is the timestamp of the write; in a merge, the larger timestamp wins. It may come from a
	// wall clock or a logical clock.
	Time int64
	// Replica is the replica that set the content. If two writes have equal timestamps, the smaller
	// replica id wins.
	Replica Replica
	Content string
}

// Set returns a register that holds content, written by replica at time. The result also serves as
// the delta.
func (g Register) Set(replica Replica, time int64, content string) Register {
	return Register{time, replica, content}
}

// cleared is the value of Register.Replica that marks a register as cleared.
const cleared = ^Replica(0)

// neverSet is the value of Register.Content that marks a cleared register as never having been set.
const neverSet = "-"

// Clear returns an empty register with the timestamp time. The result also serves as the delta.
func (g Register) Clear(time int64) Register {
	next := Register{Time: time, Replica: cleared}
	if g == (Register{}) || g.ClearedUnset() {
		next.Content = neverSet
	}
	return next
}

// ClearedUnset reports whether the register was cleared by a replica that had never seen it set.
func (g Register) ClearedUnset() bool { return g.Replica == cleared && g.Content == neverSet }

// IsSet reports whether the register has a content.
func (g Register) IsSet() bool { return g != Register{} && g.Replica != cleared }

func (g Register) compare(o Register) int {
	return cmp.Or(cmp.Compare(g.Time, o.Time), cmp.Compare(o.Replica, g.Replica), strings.Compare(g.Content, o.Content))
}

// Kind implements [Value].
func (Register) Kind() Kind { return KindRegister }

// Merge implements [Value].
func (g Register) Merge(other Value, _ *RetiredSets) (Value, error) {
	o, ok := other.(Register)
	switch {
	case !ok:
		return nil, mismatch(g, other)
	case o == Register{} || g != Register{} && g.compare(o) >= 0:
		return g, nil
	}
	return o, nil
}

// Append implements [Value].
func (g Register) Append(b []byte) []byte {
	return wire.AppendString(wire.AppendUint64(wire.AppendVarint(b, g.Time), uint64(g.Replica)), g.Content)
}

func readRegister(r *wire.Reader) Register {
	return Register{r.Varint(), Replica(r.Uint64()), r.String()}
}
