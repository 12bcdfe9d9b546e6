package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

func TestAnInterruptedNodeLeavesAndAKilledNodeIsDowned(t *testing.T) {
	nodes := multinode.New(t, multinode.Config{})
	a := nodes.Start("a", multinode.Self())
	seed := a.Line(`up: +(\S+) \(this node\)`)
	b := nodes.Start("b", multinode.Self("-seeds", seed))
	c := nodes.Start("c", multinode.Self("-seeds", seed))
	d := nodes.Start("d", multinode.Self("-seeds", seed))
	addrB := b.Line(`up: +(\S+) \(this node\)`)
	addrC := c.Line(`up: +(\S+) \(this node\)`)
	addrD := d.Line(`up: +(\S+) \(this node\)`)
	for range 3 {
		require.Contains(t, []string{addrB, addrC, addrD}, a.Line(`up: +(\S+)$`))
	}
	require.Equal(t, 0, b.Stop(os.Interrupt), "it left gracefully")
	require.Equal(t, addrB, c.Line(`removed: +(\S+), it was exiting`))
	c.Kill()
	a.Line("unreachable: +" + addrC)
	require.Equal(t, addrC, a.Line(`removed: +(\S+), it was down`))
	require.Equal(t, addrC, d.Line(`removed: +(\S+), it was down`))
	require.Equal(t, 0, d.Stop(os.Interrupt))
	require.Equal(t, 0, a.Stop(os.Interrupt))
}
