package crdt_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

func TestSizesAgreeWithTheEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	text := func() string { return strings.Repeat("x", random.IntN(200)) }
	replica := func() crdt.Replica { return crdt.Replica(1 + random.IntN(5)) }
	register := func() crdt.Value { return crdt.Register{}.Set(replica(), random.Int64(), text()) }
	for title, change := range map[string]func(crdt.Value) (next, delta crdt.Value){
		"register": func(crdt.Value) (next, delta crdt.Value) { r := register(); return r, r },
		"grow-only set": func(v crdt.Value) (next, delta crdt.Value) {
			g, _ := v.(crdt.Grow)
			return g.Add(text())
		},
		"map": func(v crdt.Value) (next, delta crdt.Value) {
			k, _ := v.(crdt.Keyed)
			if random.IntN(3) == 0 {
				return k.Remove(text())
			}
			return k.Put(replica(), text(), register())
		},
	} {
		var value crdt.Value
		size := 0
		for range 500 {
			next, delta := change(value)
			growth := crdt.Growth(value, next)
			value, size = next, size+growth
			require.Len(t, value.Append(nil), size, title)
			require.GreaterOrEqual(t, crdt.SizeBound(delta), growth, title)
			require.Greater(t, crdt.SizeBound(value), size, title)
		}
	}
}
