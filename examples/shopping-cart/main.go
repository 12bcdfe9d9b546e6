// Command shopping-cart changes a cart on two nodes during a network partition, and shows how the
// changes merge when the partition heals.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// cart is a CRDT that maps each article to its quantity. Concurrent additions on different nodes
// are summed.
type cart = ddata.ORMap[string, ddata.PNCounter]

// shop is one of the two nodes. Each keeps a replica of the cart in memory.
type shop struct {
	city string
	sys  *actor.System
	cart ddata.Key[cart]
}

func main() {
	network := memnet.New() // an in-memory network, which the program can partition
	var shops []*shop
	for _, city := range []string{"oslo", "rome"} {
		s, err := open(network, city)
		if err != nil {
			log.Fatal(err)
		}
		shops = append(shops, s)
	}
	oslo, rome := shops[0], shops[1]
	oslo.add("pens", 2)
	oslo.add("ink", 1)
	agree(oslo, rome)

	fmt.Println("\nthe network is cut")
	network.Cut("oslo:1", "rome:1")
	oslo.add("pens", 1)
	oslo.add("ink", 1)
	rome.add("pens", 10)
	rome.add("paper", 1)
	rome.remove("ink")

	fmt.Println("\nthe network is back")
	network.Heal("oslo:1", "rome:1")
	agree(oslo, rome)
	for _, s := range shops {
		if err := s.sys.Stop(context.Background()); err != nil {
			log.Fatal(err)
		}
	}
}

// open starts a node. The first one forms the cluster.
func open(network *memnet.Network, city string) (*shop, error) {
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: logger})
	if err != nil {
		return nil, err
	}
	cfg := cluster.Config{Listen: city + ":1", Advertise: city + ":1", Seeds: []string{"oslo:1"}}
	cfg.Remote.Transport = network.Node(city + ":1")
	cl, err := cluster.Start(context.Background(), sys, cfg)
	if err != nil {
		return nil, err
	}
	// Frequent gossip, so the replicas merge soon.
	data, err := ddata.Start(cl, ddata.Config{GossipEvery: 200 * time.Millisecond})
	if err != nil {
		return nil, err
	}
	carts, err := ddata.Use[cart](data, "cart/ada")
	return &shop{city, sys, carts}, err
}

func (s *shop) add(article string, n int64) {
	s.change(fmt.Sprintf("%+d %s", n, article), func(c cart) cart {
		return c.Update(article, func(count ddata.PNCounter) ddata.PNCounter { return count.Add(n) })
	})
}

func (s *shop) remove(article string) {
	s.change("no "+article, func(c cart) cart { return c.Remove(article) })
}

// change applies f to this node's replica of the cart, and prints the result with the label what.
// The other node receives the change once it is reachable.
func (s *shop) change(what string, f func(cart) cart) {
	if _, err := s.cart.Update(context.Background(), ddata.Local, f); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s: %-9s → %s\n", s.city, what, s)
}

// String returns the contents of this node's replica of the cart.
func (s *shop) String() string {
	now, err := s.cart.Get(context.Background(), ddata.Local)
	if err != nil {
		return err.Error()
	}
	var all []string
	for article, n := range now.All() {
		all = append(all, fmt.Sprint(n.Value(), " ", article))
	}
	return strings.Join(all, ", ")
}

// agree waits until both nodes see the same cart.
func agree(a, b *shop) {
	for a.String() != b.String() {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Printf("%s and %s: %s\n", a.city, b.city, a)
}
