package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

// Two nodes work for a client. When one leaves, the other continues.
func TestTheClientStillReceivesStatisticsAfterANodeLeaves(t *testing.T) {
	for _, form := range []string{"group", "pool", "master"} {
		t.Run(form, func(t *testing.T) {
			nodes := multinode.New(t, multinode.Config{})
			one := nodes.Start("one", multinode.Self("-form", form))
			seed := one.Line(`node at (\S+)`)
			two := nodes.Start("two", multinode.Self("-form", form, "-seeds", seed))
			other := two.Line(`node at (\S+)`)
			client := nodes.Start("client", multinode.Self("-form", form, "-seeds", seed, "-client"))
			client.Line(`mean length 3.88, says ` + seed)
			if form != "master" { // the master is on the oldest node
				client.Line(`mean length 3.88, says ` + other)
			}
			require.Equal(t, 0, one.Stop(os.Interrupt))
			client.Line(`mean length 3.88, says ` + other)
			require.Equal(t, 0, client.Stop(os.Interrupt))
			require.Equal(t, 0, two.Stop(os.Interrupt))
		})
	}
}
