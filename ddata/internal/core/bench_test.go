package core_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// gossiping returns two cores that have the same items, and a function that runs one round of gossip.
func gossiping(items []core.Item) (cores [2]*core.Core, round func()) {
	now := time.Unix(1e6, 0)
	for i := range cores {
		cores[i] = core.New(core.Config{
			Self: node(i), GossipEvery: 2 * time.Second, ResendEvery: time.Second, DeletedFor: time.Hour, PruneAfter: 1e4 * time.Hour,
			KeyBytes: 1 << 30, AllBytes: 1 << 30, Random: rand.New(rand.NewPCG(1, 2)),
		})
		other := []membership.Node{node(1 - i)}
		cores[i].SetMembers(now, core.Members{Up: true})
		cores[i].SetMembers(now, core.Members{Up: true, Peers: other, Greeted: other})
		cores[i].Step(now, node(1-i), core.Changes{Items: items})
	}
	round = func() {
		now = now.Add(2 * time.Second)
		for _, s := range cores[0].Tick(now).Sends {
			cores[1].Step(now, node(0), s.Msg)
		}
	}
	for range len(items)/2000 + 2 { // until all parts are measured
		round()
	}
	return cores, round
}

// BenchmarkIdleGossip measures what an idle node does in each round of gossip: it asks and it answers.
func BenchmarkIdleGossip(b *testing.B) {
	for _, keys := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			var items []core.Item
			for _, key := range numbers(keys) {
				count, _ := crdt.Counter{}.Add(1, 1)
				items = append(items, core.Item{Key: key, Type: "counter", Value: count})
			}
			_, round := gossiping(items)
			b.ReportAllocs()
			for b.Loop() {
				round()
			}
		})
	}
}

// BenchmarkGossipOfAChangingSet measures a round of gossip after an element was added to a large set.
func BenchmarkGossipOfAChangingSet(b *testing.B) {
	for _, elements := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(elements), func(b *testing.B) {
			var set, delta crdt.Keyed
			for _, e := range numbers(elements) {
				set, _ = set.Put(1, e, nil)
			}
			cores, round := gossiping([]core.Item{{Key: "k", Type: "set", Value: set}})
			b.ReportAllocs()
			for b.Loop() {
				set, delta = set.Put(1, fmt.Sprint(set.Len()), nil)
				for i, c := range cores {
					c.Step(time.Time{}, node(1-i), core.Changes{Items: []core.Item{{Key: "k", Type: "set", Value: delta}}})
				}
				round()
			}
		})
	}
}
