package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// change applies modify to a set on a core. The delta isn't sent yet.
func (p *pair) change(on int, key string, modify func(crdt.Keyed) crdt.Keyed) error {
	item, own, _ := p.cores[on].Get(key)
	base, _ := item.Value.(crdt.Keyed)
	delta := core.Item{Key: key, Type: "set", Value: modify(base).Since(base, crdt.Replica(node(on).UID))}
	_, _, out, err := p.cores[on].Change(p.now, p.now.Add(time.Second), delta, own, core.Level{})
	p.deliver(on, out)
	return err
}

// put adds elements of about 100 bytes to the set "k" on a core.
func (p *pair) put(on int, numbers ...int) error {
	return p.change(on, "k", func(set crdt.Keyed) crdt.Keyed {
		for _, n := range numbers {
			set, _ = set.Put(crdt.Replica(node(on).UID), bulky(n), nil)
		}
		return set
	})
}

func bulky(n int) string { return fmt.Sprintf("%02d", n) + strings.Repeat("x", 88) }

func without(set crdt.Keyed, elements ...string) crdt.Keyed {
	for _, e := range elements {
		set, _ = set.Remove(e)
	}
	return set
}

func upTo(from, end int) (all []int) {
	for n := from; n < end; n++ {
		all = append(all, n)
	}
	return all
}

func TestAChangeThatMakesAValueTooLargeIsRefused(t *testing.T) {
	p := newPair(t, 1000)
	p.join()
	err := p.put(0, upTo(0, 10)...)
	require.ErrorIs(t, err, codec.ErrTooLarge)
	require.ErrorContains(t, err, `1042 bytes of the key "k" can't be sent to other nodes, because the limit is 1000 bytes`)
	require.False(t, p.cores[0].Has("k"))

	for n := range 9 { // both nodes contribute, and no gossip measures the value in between
		require.NoError(t, p.put(n%2, n))
		p.deliver(n%2, p.cores[n%2].Flush(p.now))
	}
	require.ErrorIs(t, p.put(0, 9), codec.ErrTooLarge)
	require.NoError(t, p.put(0, 0), "an element can be replaced")
	p.run(5 * time.Second)
	require.Equal(t, []int{9, 9}, []int{p.count(0, "k"), p.count(1, "k")})
	require.Empty(t, p.problems)
}

func TestValuesThatAreTooLargeOnlyTogetherConverge(t *testing.T) {
	p := newPair(t, 1000)
	p.join()
	require.NoError(t, p.put(0, upTo(0, 7)...))
	require.NoError(t, p.put(1, upTo(7, 14)...))
	p.cores[0].Flush(p.now) // this delta is lost
	p.run(20 * time.Second)
	for i, c := range p.cores {
		require.Equal(t, 14, p.count(i, "k"))
		require.NoError(t, c.Incomplete("k"))
	}
	require.ErrorIs(t, p.put(0, 14), codec.ErrTooLarge)
	require.NoError(t, p.change(0, "k", func(set crdt.Keyed) crdt.Keyed { return without(set, bulky(0)) }), "it can shrink in steps")
}

func TestANodeThatCantReceiveAValueFailsItsReadsUntilTheValueShrinks(t *testing.T) {
	shrink := func(set crdt.Keyed) crdt.Keyed { return without(set, bulky(0), bulky(1), bulky(2), bulky(3)) }
	t.Run("in the same zone", func(t *testing.T) {
		p := newPair(t, 1000)
		p.join() // the second node has copied the data, so it will learn of the key only by gossip
		p.cores[0].SetMembers(p.now, core.Members{Up: true})
		require.NoError(t, p.put(0, upTo(0, 12)...), "the node is alone")
		p.join()
		p.run(10 * time.Second)
		require.ErrorIs(t, p.cores[1].Incomplete("k"), codec.ErrTooLarge)
		require.NoError(t, p.cores[0].Incomplete("k"))

		require.NoError(t, p.change(0, "k", shrink))
		p.run(20 * time.Second)
		require.NoError(t, p.cores[1].Incomplete("k"))
		require.Equal(t, 8, p.count(1, "k"))
	})
	t.Run("behind the bridge of another zone", func(t *testing.T) {
		p := newPair(t, 1000)
		require.NoError(t, p.put(0, upTo(0, 12)...))
		third := newCore(2, 1000)
		cores := []*core.Core{p.cores[0], p.cores[1], third}
		var deliver func(from int, out core.Output)
		deliver = func(from int, out core.Output) {
			for _, s := range out.Sends {
				for to, c := range cores {
					if s.To == node(to) {
						deliver(to, c.Step(p.now, node(from), s.Msg))
					}
				}
			}
		}
		run := func(d time.Duration) {
			for end := p.now.Add(d); p.now.Before(end); p.now = p.now.Add(100 * time.Millisecond) {
				for i, c := range cores {
					deliver(i, c.Tick(p.now))
					deliver(i, c.Flush(p.now))
				}
			}
		}
		all := []membership.Node{node(0), node(1), node(2)}
		west, east := core.Zone{Nodes: all[:1], Bridges: all[:1]}, core.Zone{Nodes: all[1:], Bridges: all[1:2]}
		eastSees := func(zones ...core.Zone) {
			deliver(1, cores[1].SetMembers(p.now, core.Members{Up: true, Peers: all[2:], Greeted: all, Bridges: east.Bridges, Zones: zones}))
			deliver(2, cores[2].SetMembers(p.now, core.Members{Up: true, Peers: all[1:2], Greeted: all, Bridges: east.Bridges, Zones: zones}))
		}
		eastSees()
		run(10 * time.Second)
		eastSees(west)
		deliver(0, cores[0].SetMembers(p.now, core.Members{Up: true, Greeted: all, Bridges: west.Bridges, Zones: []core.Zone{east}}))
		run(10 * time.Second)
		// This element reaches the other zone, whose two nodes then have equal, incomplete copies.
		require.NoError(t, p.put(0, 11))
		for range 100 {
			run(100 * time.Millisecond)
			require.ErrorIs(t, third.Incomplete("k"), codec.ErrTooLarge)
		}

		require.NoError(t, p.change(0, "k", shrink))
		run(time.Minute)
		require.NoError(t, third.Incomplete("k"))
		item, _, _ := third.Get("k")
		require.Equal(t, 8, item.Value.(crdt.Keyed).Len())
	})
}

func TestDeltasThatExceedAMessageTogetherAreSentSeparately(t *testing.T) {
	p := newPair(t, 1000)
	p.cores = [2]*core.Core{newCoreWith(0, 1000, 1<<20), newCoreWith(1, 1000, 1<<20)}
	p.cores[0].SetMembers(p.now, core.Members{Up: true})
	p.join()
	for n := range 50 {
		require.NoError(t, p.put(0, n))
	}
	p.deliver(0, p.cores[0].Flush(p.now))
	require.Equal(t, 50, p.count(1, "k"))
	require.Empty(t, p.problems)
}

func TestNodesThatLackEachOthersChangesRecoverWhenTheValueShrinks(t *testing.T) {
	p := newPair(t, 1000)
	p.join()
	for i, c := range p.cores {
		c.SetMembers(p.now, core.Members{Up: true})
		require.NoError(t, p.put(i, upTo(20*i, 20*i+12)...), "the node is alone")
	}
	p.join()
	p.run(10 * time.Second)
	for i, c := range p.cores {
		require.ErrorIs(t, c.Incomplete("k"), codec.ErrTooLarge)
		for _, n := range upTo(20*i, 20*i+10) {
			require.NoError(t, p.change(i, "k", func(set crdt.Keyed) crdt.Keyed { return without(set, bulky(n)) }))
		}
	}
	p.run(20 * time.Second)
	for i, c := range p.cores {
		require.NoError(t, c.Incomplete("k"))
		require.Equal(t, 4, p.count(i, "k"))
	}
}
