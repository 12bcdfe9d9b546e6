package core

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// fleet is a coordinator with many regions. All messages arrive at once and in order.
type fleet struct {
	now     time.Time
	members []membership.Member
	roster  *roster.Roster
	coord   *Coordinator
	regions map[Node]*Region
	order   []*Region
	queue   []sent
	count   int
	left    int
}

type sent struct {
	to  Node
	msg any
}

func newFleet(regions int, shards uint32) *fleet {
	f := &fleet{now: time.Unix(1000, 0), regions: map[Node]*Region{}}
	for i := range regions {
		f.members = append(f.members, membership.Member{
			Node: Node{Addr: fmt.Sprintf("n%04d:1", i), UID: uint64(i + 1)}, UpNumber: uint64(i + 1), Status: membership.Up,
		})
	}
	f.roster = roster.New("", f.members[0].Node)
	f.roster.Update(f.now, f.members)
	f.coord = NewCoordinator(f.now, CoordinatorSettings{
		Self: f.members[0].Node, Term: term(1), Shards: shards, Margin: 3 * time.Second, Retry: 2 * time.Second,
		RebalanceEvery: 10 * time.Second, Settle: 4 * time.Second, HoldMax: 8 * time.Second, HandOffsMin: 16,
	}, f.roster, nil)
	for _, m := range f.members {
		f.add(m, shards)
	}
	f.run(time.Second)
	return f
}

func (f *fleet) add(m membership.Member, shards uint32) *Region {
	r := NewRegion(RegionSettings{Self: m.Node, Shards: shards, Retry: 2 * time.Second, Refresh: 8 * time.Second})
	f.regions[m.Node] = r
	f.order = append(f.order, r)
	own := roster.New("", m.Node)
	own.Update(f.now, f.members)
	r.Members(f.now, own)
	return r
}

// run lets virtual time pass in ticks.
func (f *fleet) run(d time.Duration) {
	for end := f.now.Add(d); f.now.Before(end); f.now = f.now.Add(250 * time.Millisecond) {
		for _, r := range f.order {
			r.Observe(f.now, Starts{})
			r.Tick(f.now)
			f.carryOut(r)
		}
		f.coord.Tick(f.now)
		f.deliver()
	}
}

func (f *fleet) carryOut(r *Region) {
	for _, e := range r.Take() {
		switch e := e.(type) {
		case Send:
			f.queue = append(f.queue, sent{e.To, e.Msg})
		case StopShard:
			r.ShardStopped(f.now, e.Shard)
			f.carryOut(r)
		case LeaveDone:
			f.left++
		}
	}
}

// deliver delivers messages until none are left.
func (f *fleet) deliver() {
	for {
		for _, e := range f.coord.Take() {
			switch e := e.(type) {
			case Send:
				f.queue = append(f.queue, sent{e.To, e.Msg})
			case Probe:
				f.coord.Found(e.Node)
			}
		}
		if len(f.queue) == 0 {
			return
		}
		batch := f.queue
		f.queue = nil
		for _, m := range batch {
			f.count++
			if _, ok := headerOf(m.msg); ok {
				f.coord.Receive(f.now, m.msg)
				continue
			}
			if r := f.regions[m.to]; r != nil {
				r.Receive(f.now, m.msg)
				f.carryOut(r)
			}
		}
	}
}

// wantAll makes a message wait for every shard, each at some region.
func (f *fleet) wantAll(shards uint32) {
	for s := range shards {
		r := f.order[int(s)%len(f.order)]
		r.Want(f.now, s)
		f.carryOut(r)
		f.deliver()
	}
}

func (f *fleet) shares() (least, most int) {
	least = int(f.coord.Shards)
	for _, l := range f.coord.Allocation() {
		least, most = min(least, len(l.Shards)), max(most, len(l.Shards))
	}
	return least, most
}

var large = flag.Bool("large", false, "simulate 1,000 regions and 100,000 shards, which takes a GB")

// With very many shards, new hosts get their share within 30 s, and a node leaves within 2 s.
func TestALargeClusterRebalancesInTime(t *testing.T) {
	short.Skip(t, "it simulates a large cluster")
	if *large {
		largeCluster(t, 1000, 100_000)
	} else {
		largeCluster(t, 100, 10_000)
	}
}

func largeCluster(t *testing.T, regions int, shards uint32) {
	begun := time.Now()
	step := func(what string, f *fleet) {
		t.Logf("%s: %v, %d messages", what, time.Since(begun).Round(time.Millisecond), f.count)
		begun, f.count = time.Now(), 0
	}
	f := newFleet(regions, shards)
	step("formed", f)
	f.wantAll(shards)
	f.run(time.Second)
	step("all shards placed", f)
	require.EqualValues(t, shards, f.coord.owned)
	least, most := f.shares()
	require.LessOrEqual(t, most-least, 1)

	for i := range regions / 10 {
		m := membership.Member{Node: Node{Addr: fmt.Sprintf("x%04d:1", i), UID: 1}, UpNumber: uint64(regions + i + 1), Status: membership.Up}
		f.members = append(f.members, m)
	}
	f.roster.Update(f.now, f.members)
	f.coord.Members(f.now, f.roster, nil)
	for _, m := range f.members[regions:] {
		f.add(m, shards)
	}
	f.run(30 * time.Second)
	step("a tenth joined, 30 s later", f)
	least, most = f.shares()
	require.LessOrEqual(t, most-least, 1)

	leaving := f.order[1]
	leaving.Leave(f.now)
	f.run(2 * time.Second)
	step("one left", f)
	require.Equal(t, 1, f.left)
	require.Empty(t, leaving.Hosted())
}

// The cost of a shard doesn't depend on the number of shards.
func BenchmarkPlace(b *testing.B) {
	for _, shards := range []uint32{512, 8192, 65_536} {
		b.Run(fmt.Sprint(shards), func(b *testing.B) {
			placed := 0
			for b.Loop() {
				b.StopTimer()
				f := newFleet(2, shards)
				b.StartTimer()
				f.wantAll(shards)
				placed += int(shards)
			}
			b.ReportMetric(float64(placed)/b.Elapsed().Seconds(), "shards/s")
		})
	}
}

// One of three nodes leaves, with a third of the shards.
func BenchmarkLeave(b *testing.B) {
	for _, shards := range []uint32{512, 8192, 65_536} {
		b.Run(fmt.Sprint(shards), func(b *testing.B) {
			moved := 0
			for b.Loop() {
				b.StopTimer()
				f := newFleet(3, 3*shards)
				f.wantAll(3 * shards)
				f.run(5 * time.Second)
				b.StartTimer()
				f.order[1].Leave(f.now)
				f.run(time.Second)
				moved += int(shards)
				if f.left != 1 {
					b.Fatal("it has not left")
				}
			}
			b.ReportMetric(float64(moved)/b.Elapsed().Seconds(), "shards/s")
		})
	}
}
