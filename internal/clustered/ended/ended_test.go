package ended

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func TestASetForgetsItsOldestNodes(t *testing.T) {
	node := func(i int) membership.Node { return membership.Node{Addr: "a:2551", UID: uint64(i + 1)} }
	var s Set
	for i := range namesMax + 1 {
		s.Add(node(i))
	}
	require.False(t, s.Has(node(0)))
	require.True(t, s.Has(node(1)))
	require.True(t, s.HasOwner(node(namesMax).String()))
	require.False(t, s.Has(node(namesMax+1)), "another incarnation at the address")
}
