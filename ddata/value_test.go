package ddata_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// put changes the value of a key on one node.
func put[T ddata.Type[T]](t *testing.T, n *node, name string, change func(T) T) {
	t.Helper()
	_, err := use[T](t, n, name).Update(t.Context(), ddata.All, change)
	require.NoError(t, err)
}

func TestValueReturnsAKeysContentInAFormThatMarshalsToJSON(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, "a:1", "b:1")
		n := nodes[0]
		put(t, n, "open", ddata.Flag.On)
		put(t, n, "left", func(c ddata.PNCounter) ddata.PNCounter { return c.Add(-3) })
		put(t, n, "sold", func(c ddata.GCounter) ddata.GCounter { return c.Add(7) })
		put(t, n, "inks", func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add("red", "blue") })
		put(t, n, "gone", func(s ddata.GSet[int]) ddata.GSet[int] { return s.Add(4) })
		put(t, n, "till", func(r ddata.LWWRegister[string]) ddata.LWWRegister[string] { return r.Set("shut") })
		put(t, n, "none", func(r ddata.LWWRegister[int]) ddata.LWWRegister[int] { return r.Set(1).Clear() })
		put(t, n, "price", func(m ddata.LWWMap[string, int]) ddata.LWWMap[string, int] { return m.Put("pen", 2) })
		put(t, n, "shelf", func(m ddata.PNCounterMap[int]) ddata.PNCounterMap[int] { return m.Add(12, 5) })
		put(t, n, "tags", func(m ddata.ORMultiMap[string, string]) ddata.ORMultiMap[string, string] { return m.Add("pen", "new") })
		for key, want := range map[string]string{
			"open": `true`, "left": `-3`, "sold": `7`, "inks": `["blue","red"]`, "gone": `[4]`, "till": `"shut"`, "none": `null`,
			"price": `{"pen":2}`, "shelf": `{"12":5}`, "tags": `{"pen":["new"]}`,
		} {
			value, err := n.data.Value(key)
			require.NoError(t, err)
			text, err := json.Marshal(value)
			require.NoError(t, err)
			require.JSONEq(t, want, string(text), key)
		}
		_, err := n.data.Value("pens")
		require.ErrorContains(t, err, "no key")
		_, err = nodes[1].data.Value("inks")
		require.ErrorContains(t, err, "ORSet of string, which the program on this node doesn't use")
		require.NoError(t, use[ddata.Flag](t, n, "open").Delete(t.Context(), ddata.Local))
		_, err = n.data.Value("open")
		require.ErrorIs(t, err, ddata.ErrDeleted)
	})
}
