package scenarios_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// shelf is the disk of a node. It keeps its data when a process exits.
type shelf struct {
	ddata.Memory
	n *simtest.Node
	r *rand.Rand
}

var errShelf = errors.New("the disk doesn't answer")

// Save implements ddata.Store. If the process ends during the call, or the call fails, the
// changes may still have been stored.
func (s *shelf) Save(ctx context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	sleep(s.n, time.Duration(s.r.IntN(10))*time.Millisecond)
	if s.r.IntN(100) == 0 {
		return nil, errShelf
	}
	others, err := s.Memory.Save(ctx, data, changes)
	sleep(s.n, time.Duration(s.r.IntN(10))*time.Millisecond)
	if s.r.IntN(100) == 0 {
		return nil, errShelf
	}
	return others, err
}

type (
	words  = ddata.ORSet[string]
	counts = ddata.GCounter
)

// shared is the program under test: nodes that keep changing and reading distributed data.
type shared struct {
	w       *simtest.World
	nodes   []*simtest.Node
	shelves map[*simtest.Node]*shelf
	data    map[*simtest.Node]*ddata.Data
	uids    map[*simtest.Node]uint64
	former  []uint64                 // UIDs of processes that have ended
	zone    map[*simtest.Node]string // nil if there are no zones
	clients int                      // number of clients on each node
	stopped bool

	tried, next int              // attempted additions to the counter; number of the next word
	acked       map[string]int64 // words that a majority has acknowledged, with the stamp of its cluster
	counted     int              // additions that a majority has acknowledged
	loose       int              // changes that only their own node has acknowledged
	compared    int              // majority reads whose results were checked
	changed     time.Duration    // when any node last saw the set of members change
}

func sharedIn(w *simtest.World) *shared {
	return &shared{
		w: w, shelves: map[*simtest.Node]*shelf{}, data: map[*simtest.Node]*ddata.Data{}, uids: map[*simtest.Node]uint64{},
		acked: map[string]int64{}, clients: 2,
	}
}

// open starts the program on a node.
func (s *shared) open(n *simtest.Node, cl *cluster.Cluster) error {
	if s.shelves[n] == nil {
		s.shelves[n] = &shelf{n: n, r: s.w.Rand("shelf " + n.Name())}
	}
	if s.data[n] != nil {
		s.former = append(s.former, s.uids[n])
	}
	data, err := ddata.Start(cl, ddata.Config{PruneAfter: 90 * time.Second, Durable: []string{"safe/"}, Store: s.shelves[n]})
	if err != nil {
		return err
	}
	s.data[n], s.uids[n] = data, n.UID()
	if err := s.watch(n, cl); err != nil {
		return err
	}
	r := n.Rand("client")
	for range s.clients {
		n.Go(func() {
			for !s.stopped {
				sleep(n, time.Duration(r.IntN(1500))*time.Millisecond)
				s.act(n, r)
			}
		})
	}
	return nil
}

// key returns a key on a node. It can't fail: the types are simple.
func key[T ddata.Type[T]](d *ddata.Data, name string) ddata.Key[T] {
	k, err := ddata.Use[T](d, name)
	if err != nil {
		panic(err)
	}
	return k
}

// act makes a random change or reads.
func (s *shared) act(n *simtest.Node, r *rand.Rand) {
	ctx, d := context.Background(), s.data[n]
	switch r.IntN(5) {
	case 0:
		s.tried++
		if _, err := key[counts](d, "safe/count").Update(ctx, ddata.Majority, func(c counts) counts { return c.Add(1) }); err == nil {
			s.counted++
		}
	case 1:
		s.next++
		word := fmt.Sprint("loose ", s.next)
		if _, err := key[words](d, "words").Update(ctx, ddata.Local, func(all words) words { return all.Add(word) }); err == nil {
			s.loose++
		}
	case 2:
		s.read(n)
	default:
		s.next++
		word := s.zone[n] + fmt.Sprint("word ", s.next)
		if _, err := key[words](d, "safe/words").Update(ctx, ddata.Majority, func(all words) words { return all.Add(word) }); err == nil {
			s.acked[word] = n.Cluster().State().Created
		}
	}
}

// read reads from a majority, and demands every word that was acknowledged before in the node's
// zone. While nodes come and go, this holds only after some time. After all nodes have stopped, a
// word may be only on the disks of nodes that aren't back yet.
func (s *shared) read(n *simtest.Node) {
	var want []string
	stamp, allAreBack := n.Cluster().State().Created, s.allAreMembers(n)
	for word, ackedIn := range s.acked {
		if strings.HasPrefix(word, s.zone[n]) && (ackedIn == stamp || allAreBack) {
			want = append(want, word)
		}
	}
	began := s.w.Elapsed()
	all, err := key[words](s.data[n], "safe/words").Get(context.Background(), ddata.Majority)
	sleep(n, time.Millisecond) // lets watch record a change of members that completed the read
	if err != nil || s.changed > began-settled {
		return
	}
	s.compared++
	for _, word := range want {
		require.True(s.w.T(), all.Has(word), "a read of a majority misses %q", word)
	}
}

// allAreMembers reports whether n sees every node of its zone as a member that has been Up.
func (s *shared) allAreMembers(n *simtest.Node) bool {
	up := map[string]bool{}
	for _, m := range n.Cluster().State().Members() {
		up[m.Addr] = m.UpNumber > 0
	}
	for other := range s.shelves {
		if s.zone[other] == s.zone[n] && !up[other.Addr()] {
			return false
		}
	}
	return true
}

// settled is how long it takes, after a change of members, until majorities overlap again.
const settled = 10 * time.Second

// watch records when the members change in the view of a node.
func (s *shared) watch(n *simtest.Node, cl *cluster.Cluster) error {
	pid, err := n.System().Spawn("watch", func() actor.Actor {
		last := ""
		return actor.Func(func(ctx *actor.Context) {
			c, ok := ctx.Message().(cluster.Change)
			if !ok {
				return
			}
			members := ""
			for _, m := range c.View.Members() {
				members += fmt.Sprintf("%v %v,", m.Node, m.UpNumber > 0)
			}
			if members != last {
				last, s.changed = members, s.w.Elapsed()
			}
		})
	})
	if err == nil {
		cl.Subscribe(pid)
	}
	return err
}

// same is the condition that all nodes have the same data, and that nothing is missing.
func (s *shared) same() string {
	first := ""
	for _, n := range s.nodes {
		d := s.data[n]
		all, err := key[words](d, "safe/words").Get(context.Background(), ddata.Local)
		if err != nil {
			return err.Error()
		}
		for word := range s.acked {
			if !all.Has(word) {
				return fmt.Sprintf("%v misses %q", n, word)
			}
		}
		count, err := key[counts](d, "safe/count").Get(context.Background(), ddata.Local)
		if err != nil {
			return err.Error()
		}
		loose, err := key[words](d, "words").Get(context.Background(), ddata.Local)
		if err != nil {
			return err.Error()
		}
		has := fmt.Sprintf("%d words, %d of the others, a count of %d", all.Len(), loose.Len(), count.Value())
		if int(count.Value()) < s.counted || int(count.Value()) > s.tried {
			return fmt.Sprintf("%v has %s; want %d to %d", n, has, s.counted, s.tried)
		}
		if first == "" {
			first = has
		}
		if first != has {
			return fmt.Sprintf("%v has %s; the first node has %s", n, has, first)
		}
	}
	return ""
}

// pruned is the condition that the stored counters contain nothing of ended processes.
func (s *shared) pruned() string {
	for _, n := range s.nodes {
		records, err := s.shelves[n].Load(context.Background(), "data")
		if err != nil {
			return err.Error()
		}
		for _, r := range records {
			for _, uid := range s.former {
				if r.Key == "safe/count" && bytes.Contains(r.Value, binary.BigEndian.AppendUint64(nil, uid)) {
					return fmt.Sprintf("%v has a trace of %x", n, uid)
				}
			}
		}
	}
	return ""
}

// openSome starts the program like open, but never on the first node, and on the second only after the
// others may have taken it for absent.
func (s *shared) openSome(n *simtest.Node, cl *cluster.Cluster) error {
	switch n.Name() {
	case "a":
		return s.watch(n, cl)
	case "b":
		delay := time.Duration(n.Rand("late").IntN(8000)) * time.Millisecond
		n.Go(func() {
			sleep(n, delay)
			s.changed = s.w.Elapsed()
			if err := s.open(n, cl); !errors.Is(err, actor.ErrStopped) {
				require.NoError(s.w.T(), err)
			}
		})
		return nil
	}
	return s.open(n, cl)
}

// Five nodes share data under random faults. A change that a majority has acknowledged is never lost,
// even if all processes exit, and majority reads see it. In the end all nodes have the same data, which
// contains the changes of former processes but no metadata about them. With odd seeds, one member
// doesn't start the distributed data, and another starts it late.
func TestSharedDataSurvivesChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		s := sharedIn(w)
		open, without := s.open, int(w.Seed()%2)
		if without > 0 {
			open = s.openSome
		}
		members := fleet(w, 5, simtest.Clustered{Open: open})
		s.nodes = members[without:]
		w.Chaos(90*time.Second, members...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(members...))
		w.Run(20 * time.Second)
		s.stopped = true
		w.Run(10 * time.Second)
		w.Until("all have the same", time.Minute, s.same)
		w.Until("former processes are forgotten", 5*time.Minute, s.pruned)
		w.Until("all still have the same", time.Second, s.same)
		w.Sometimes("a majority acknowledged a word", len(s.acked))
		w.Sometimes("a read followed a write", s.compared)
		w.Sometimes("a process was forgotten", len(s.former))
	})
}

// fillers is the number of words that make a set large.
const fillers = 400

// thin keeps removing and adding fillers. A removal leaves no trace in a context, so only a comparison
// of entries finds a lost one.
func (s *shared) thin(n *simtest.Node) {
	r, d := n.Rand("thin"), s.data[n]
	for !s.stopped {
		name, word, remove := []string{"words", "safe/words"}[r.IntN(2)], fmt.Sprint("filler ", r.IntN(fillers)), r.IntN(2) == 0
		// An update fails only if the node ends, or its disk fails.
		_, _ = key[words](d, name).Update(context.Background(), ddata.Local, func(all words) words {
			for i := all.Len(); i < fillers*3/4; i++ {
				all = all.Add(fmt.Sprint("filler ", i))
			}
			if remove {
				return all.Remove(word)
			}
			return all.Add(word)
		})
		sleep(n, time.Duration(r.IntN(1000))*time.Millisecond)
	}
}

// sameWords is the condition that all nodes have the same elements.
func (s *shared) sameWords() string {
	for _, name := range []string{"words", "safe/words"} {
		var first []string
		for i, n := range s.nodes {
			all, err := key[words](s.data[n], name).Get(context.Background(), ddata.Local)
			if err != nil {
				return err.Error()
			}
			if has := slices.Collect(all.All()); i == 0 {
				first = has
			} else if !slices.Equal(first, has) {
				return fmt.Sprintf("%v and %v have different elements in %q", s.nodes[0], n, name)
			}
		}
	}
	return s.same()
}

// The guarantees of TestSharedDataSurvivesChaos also hold for sets that are large enough to be
// reconciled, and from which elements are removed.
func TestLargeSetsSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		s := sharedIn(w)
		s.nodes = fleet(w, 4, simtest.Clustered{Open: func(n *simtest.Node, cl *cluster.Cluster) error {
			err := s.open(n, cl)
			if err == nil {
				n.Go(func() { s.thin(n) })
			}
			return err
		}})
		w.Chaos(time.Minute, s.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		w.Run(20 * time.Second)
		s.stopped = true
		w.Run(10 * time.Second)
		w.Until("all have the same", time.Minute, s.sameWords)
		w.Until("former processes are forgotten", 5*time.Minute, s.pruned)
		w.Until("all still have the same", time.Second, s.sameWords)
		w.Sometimes("a read followed a write", s.compared)
	})
}
