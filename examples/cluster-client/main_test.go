package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

func TestTheClientFailsOverToAnotherGateway(t *testing.T) {
	nodes := multinode.New(t, multinode.Config{})
	after := func(p *multinode.Process, prefix string) string {
		return strings.TrimPrefix(p.Line("^"+prefix), prefix)
	}
	seed := after(nodes.Start("store", multinode.Self()), "node at ")
	gateways := map[string]*multinode.Process{}
	for _, name := range []string{"gateway1", "gateway2"} {
		p := nodes.Start(name, multinode.Self("-seeds", seed))
		gateways[after(p, "clients at ")] = p
	}
	contacts := strings.Join(slices.Sorted(maps.Keys(gateways)), ",")
	customer := nodes.Start("customer", multinode.Self("-contacts", contacts, "-every", "20ms"))
	first := after(customer, "connected to ")
	customer.Line(`^order \d+ took`)

	gateways[first].Kill()
	delete(gateways, first)
	for other := range gateways {
		customer.Line("^connected to " + other + "$")
	}
	customer.Line(`^order \d+ took`)
	customer.Line(`^offer: only -?\d+ pens left`)
}
