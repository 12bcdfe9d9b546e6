package scenarios_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// Ten nodes join, one by one and several at once. Two are cut off and replaced. Then the
// nodes leave, one by one and two at once. After each step all agree on the members.
func TestALifeOfTenNodes(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 2, func(w *simtest.World) {
		program := simtest.Clustered{Seeds: []string{"a", "b", "c"}}
		var nodes []*simtest.Node
		add := func(names ...string) {
			for _, name := range names {
				nodes = append(nodes, w.Node(name, program, simtest.Relaunch(time.Hour)))
			}
			w.Until("all up", 30*time.Second, w.AllUp(nodes...))
		}
		add("a", "b", "c")
		for _, name := range []string{"d", "e", "f"} {
			add(name)
		}
		add("g", "h", "i", "j")
		w.Run(10 * time.Second)
		w.Partition(w.Side(nodes[8:]...), w.Side(nodes[:8]...))
		nodes = nodes[:8]
		w.Until("the rest goes on", 30*time.Second, w.AllUp(nodes...))
		leave := func(n int) {
			for _, node := range nodes[len(nodes)-n:] {
				sys := node.System()
				node.Go(func() { _ = sys.Stop(context.Background()) })
			}
			nodes = nodes[:len(nodes)-n]
			w.Until("they have left", 30*time.Second, w.AllUp(nodes...))
		}
		leave(1)
		leave(2)
		leave(1)
		leave(1)
		for _, n := range nodes {
			require.Equal(w.T(), 1, n.Process(), "%v", n)
		}
	})
}
