package ddata_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestPagesHaveEachKeyOnce(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := start(t, w, "a:1")[0]
		require.Equal(t, []*ddata.Data{n.data}, component.All[*ddata.Data](n.System()))
		require.Equal(t, "data", n.data.Name())
		require.Equal(t, 1, n.data.Replicas())
		for _, name := range []string{"ink", "pen", "pen/1", "pen/2", "pen/3", "penny", "q"} {
			key := use[ddata.Flag](t, n, name)
			_, err := key.Update(t.Context(), ddata.Local, ddata.Flag.On)
			require.NoError(t, err)
			if name == "pen/2" {
				require.NoError(t, key.Delete(t.Context(), ddata.Local))
			}
		}
		for _, c := range []struct {
			prefix, after string
			limit         int
			want          []string
			more          bool
		}{
			{"", "", 10, []string{"ink", "pen", "pen/1", "pen/3", "penny", "q"}, false},
			{"", "", 2, []string{"ink", "pen"}, true},
			{"pen", "", 3, []string{"pen", "pen/1", "pen/3"}, true},
			{"pen", "pen/3", 3, []string{"penny"}, false},
			{"pen", "pen/3", 1, []string{"penny"}, false},
			{"pen/", "pen/2", 1, []string{"pen/3"}, false},
			{"pen", "ink", 1, []string{"pen"}, true},
			{"pen", "q", 1, nil, false},
		} {
			page, more := n.data.Page(c.prefix, c.after, c.limit)
			var names []string
			for _, k := range page {
				require.Equal(t, "Flag", k.Type)
				require.Greater(t, k.Bytes, len(k.Name))
				names = append(names, k.Name)
			}
			require.Equal(t, c.want, names, "%+v", c)
			require.Equal(t, c.more, more, "%+v", c)
		}
	})
}
