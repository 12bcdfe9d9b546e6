package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/core"
)

func TestLargeDataIsReported(t *testing.T) {
	m := newMesh(t, 1, 1)
	n, part := m.nodes[0], strings.Repeat("x", 100<<10)
	grow := func(key string, parts int) {
		for i := range parts {
			m.change(n, key, fmt.Sprint(part, key, i), core.Level{})
		}
	}
	// reports returns what is reported within ten comparisons.
	reports := func() (texts []string) {
		for range 10 {
			m.now = m.now.Add(2 * time.Second)
			for _, l := range m.cores[n].Tick(m.now).Large {
				texts = append(texts, l.String())
			}
		}
		return texts
	}
	grow("small", 9)
	require.Empty(t, reports())
	grow("cart", 11)
	grow("room", 12)
	require.Equal(t, []string{
		`the key "cart" (set) takes 1.1 MiB; more than 63.9 MiB can't reach other nodes as a whole, so divide it among several keys`,
		`the key "room" (set) takes 1.2 MiB; more than 63.9 MiB can't reach other nodes as a whole, so divide it among several keys`,
	}, reports())
	grow("cart", 19)
	require.Empty(t, reports(), "it hasn't doubled")
	grow("cart", 23)
	texts := reports()
	require.Len(t, texts, 2)
	require.Contains(t, texts[0], `"cart" (set) takes 2.2 MiB`)
	require.Contains(t, texts[1], `the distributed data takes 4.3 MiB on every node, and more in memory; of the largest keys, "cart" (set) takes 2.2 MiB, "room" (set) takes 1.2 MiB, "small"`)
	require.Empty(t, reports())
	for i := range 12 { // more than are reported at a time
		grow(fmt.Sprint("many ", i), 11)
	}
	texts = reports()
	require.Len(t, texts, 13)
	require.Contains(t, texts[5], "the distributed data takes")
}
