package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	services "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/simtest"
)

const (
	desks = services.ServiceKey[string]("desks")
	memos = pubsub.Topic[string]("memos")
)

// office is the program under test. On each node an actor hears all memos, another shares them with
// a group, and a third offers a service now and then.
type office struct {
	w       *simtest.World
	nodes   []*simtest.Node
	open    map[*simtest.Node]bool            // whether the node offers the service
	found   map[*simtest.Node]map[uint64]bool // UIDs of the nodes that offer it, as a node sees it
	latest  int                               // sequence number of the latest round of memos
	heard   map[*simtest.Node]int             // how many memos of that round each node has received
	shared  map[string]bool                   // memos that a member of the group has received
	moved   int                               // how often a service was offered or withdrawn
	stopped bool

	published map[string][]int // numbers of the memos that Publish has accepted, by process
	readers   map[*simtest.Node]*memoReader
	closed    bool // set when the streams are no longer replaced
	gaps      int  // how many streams have ended with ErrGap
}

// memoReader is an open stream of memos.
type memoReader struct {
	stream *pubsub.Stream[string]
	// next holds, for each publishing process, the index in office.published of the first memo that
	// the stream still has to yield. A process that has published nothing has the index 0.
	next map[string]int
}

func newOffice(w *simtest.World, size int) *office {
	o := &office{
		w: w, open: map[*simtest.Node]bool{}, found: map[*simtest.Node]map[uint64]bool{},
		heard: map[*simtest.Node]int{}, shared: map[string]bool{},
		published: map[string][]int{}, readers: map[*simtest.Node]*memoReader{},
	}
	o.nodes = fleet(w, size, simtest.Clustered{Open: o.start})
	return o
}

// start starts the program on a node.
func (o *office) start(n *simtest.Node, cl *cluster.Cluster) error {
	if err := receptionist.Start(cl); err != nil {
		return err
	}
	sys := n.System()
	spawn := func(receive func(msg any)) actor.PID {
		pid, err := sys.Spawn("", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { receive(ctx.Message()) }) })
		require.NoError(o.w.T(), err)
		return pid
	}
	o.open[n], o.found[n] = false, nil
	require.NoError(o.w.T(), desks.Subscribe(sys, spawn(func(msg any) { o.list(n, msg.(services.Listing[string])) })))
	last := map[string]int{}
	require.NoError(o.w.T(), memos.Subscribe(sys, actor.Narrow[string](spawn(func(msg any) {
		from, number := o.parse(msg.(string))
		require.Greater(o.w.T(), number, last[from], "%v has heard the memos of %s twice or out of order", n, from)
		last[from] = number
		if number == o.latest {
			o.heard[n]++
		}
	}))))
	require.NoError(o.w.T(), memos.SubscribeGroup(sys, "mail", actor.Narrow[string](spawn(func(msg any) {
		require.False(o.w.T(), o.shared[msg.(string)], "the group has heard %v twice", msg)
		o.shared[msg.(string)] = true
	}))))
	o.work(n, actor.Narrow[string](spawn(func(any) {})))
	delete(o.readers, n)
	n.Go(func() { o.read(n, sys) })
	return nil
}

// read streams the memos, and opens a new stream after each gap. No stream may skip a memo that was
// published after it had opened.
func (o *office) read(n *simtest.Node, sys *actor.System) {
	for !o.closed && !sys.Stopping() {
		stream, err := memos.Stream(context.Background(), sys, pubsub.StreamConfig{})
		if err != nil {
			sleep(n, time.Second)
			continue
		}
		r := &memoReader{stream: stream, next: map[string]int{}}
		for from, numbers := range o.published {
			r.next[from] = len(numbers)
		}
		o.readers[n] = r
		for msg, err := range stream.All() {
			if err != nil {
				if errors.Is(err, pubsub.ErrGap) {
					o.gaps++
				}
				break
			}
			from, number := o.parse(msg)
			if at, _ := slices.BinarySearch(o.published[from], number); at >= r.next[from] {
				require.Equal(o.w.T(), r.next[from], at, "the stream on %v has skipped a memo before %s", n, msg)
				r.next[from]++
			}
		}
		delete(o.readers, n)
	}
}

func (o *office) parse(memo string) (from string, number int) {
	from, text, _ := strings.Cut(memo, " ")
	number, err := strconv.Atoi(text)
	require.NoError(o.w.T(), err)
	return from, number
}

// send publishes a memo from n. It notes the memo first, because a stream may yield it at once.
func (o *office) send(n *simtest.Node, sys *actor.System, number int) error {
	from, _ := o.parse(memo(n, number))
	o.published[from] = append(o.published[from], number)
	return memos.Publish(sys, memo(n, number))
}

// streamed is the condition that each node has an open stream, which lacks no memo of a process that
// is still running. The last memos of a process that has crashed can go unnoticed.
func (o *office) streamed() string {
	for _, n := range o.nodes {
		if o.readers[n] == nil {
			return fmt.Sprintf("%v has no stream", n)
		}
		for _, publisher := range o.nodes {
			from, _ := o.parse(memo(publisher, 0))
			if lacks := o.published[from][o.readers[n].next[from]:]; len(lacks) > 0 {
				return fmt.Sprintf("the stream on %v is open, and lacks the memos %v of %s", n, lacks, from)
			}
		}
	}
	return ""
}

// list notes which nodes offer the service.
func (o *office) list(n *simtest.Node, l services.Listing[string]) {
	o.found[n] = map[uint64]bool{}
	for _, ref := range l.Refs {
		o.found[n][ref.Location().UID] = true
	}
}

// work publishes memos, and offers and withdraws the service.
func (o *office) work(n *simtest.Node, desk actor.Ref[string]) {
	r, sys := n.Rand("office"), n.System()
	n.Go(func() {
		for i := 1; !o.stopped; i++ {
			sleep(n, time.Duration(r.IntN(500))*time.Millisecond)
			if r.IntN(4) > 0 {
				_ = o.send(n, sys, i) // fails when the system stops
				continue
			}
			change := desks.Register
			if o.open[n] {
				change = desks.Deregister
			}
			if change(sys, desk) == nil {
				o.open[n] = !o.open[n]
				o.moved++
			}
		}
	})
}

func memo(n *simtest.Node, i int) string { return fmt.Sprintf("%s/%x %d", n.Name(), n.UID(), i) }

// same is the condition that all nodes find exactly what is offered.
func (o *office) same() string {
	want := map[uint64]bool{}
	for _, n := range o.nodes {
		if o.open[n] {
			want[n.UID()] = true
		}
	}
	for _, n := range o.nodes {
		if !maps.Equal(want, o.found[n]) {
			return fmt.Sprintf("%v finds %v, and not %v", n, o.found[n], want)
		}
	}
	return ""
}

// publish publishes a memo from each node, and repeats that until all memos arrive. It has to repeat
// because a connection that a firewall has forgotten swallows messages until the node gives up on it.
func (o *office) publish() {
	o.latest = 1 << 30
	for range 10 {
		o.latest++
		clear(o.heard)
		for _, n := range o.nodes {
			require.NoError(o.w.T(), o.send(n, n.System(), o.latest))
		}
		o.w.Run(5 * time.Second)
		if o.all() == "" {
			return
		}
	}
}

// all is the condition that every node, and the group, has received the latest memo of each node.
func (o *office) all() string {
	for _, n := range o.nodes {
		if o.heard[n] != len(o.nodes) {
			return fmt.Sprintf("%v has heard %d memos", n, o.heard[n])
		}
	}
	for _, n := range o.nodes {
		if !o.shared[memo(n, o.latest)] {
			return fmt.Sprintf("the group hasn't heard the memo of %v", n)
		}
	}
	return ""
}

// Five nodes offer services and publish under random faults. Nobody hears a message twice, or the
// messages of a publisher out of order, and no stream skips one. In the end all nodes find what is
// offered, and nothing else, and a message reaches every subscriber and one of a group.
func TestServicesAndTopicsSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		o := newOffice(w, 5)
		w.Chaos(60*time.Second, o.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(o.nodes...))
		w.Run(5 * time.Second)
		o.stopped = true
		w.Run(5 * time.Second)
		w.Until("all find the same", 3*time.Minute, o.same)
		w.Sometimes("a memo was shared", len(o.shared))
		w.Sometimes("a service moved", o.moved)
		w.Until("each stream has every memo, or was replaced", 3*time.Minute, o.streamed)
		w.Sometimes("a stream had a gap", o.gaps)
		o.publish()
		w.Until("all have heard the last memos, none twice", time.Second, o.all)
		w.Until("each stream has the last memos", time.Minute, o.streamed)
		o.closed = true
		for _, n := range o.nodes {
			o.readers[n].stream.Close()
		}
	})
}

// Streams open and close on a node while protocol messages are delayed and repeated. Each stream
// receives a message that another node publishes right after the stream has opened. A last stream
// stays open through a pause of its node and a rolling update. It ends once a connection has broken
// with a message in it, although no other message follows.
func TestAnOpenStreamMissesNothing(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{Stale: 0.05, StaleMax: time.Second})
		nodes := fleet(w, 3, simtest.Clustered{Open: func(_ *simtest.Node, cl *cluster.Cluster) error { return receptionist.Start(cl) }})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		reader, publisher, read := nodes[2], nodes[0].System(), 0
		reader.Go(func() {
			for ; read < 30; read++ {
				stream, err := memos.Stream(context.Background(), reader.System(), pubsub.StreamConfig{})
				require.NoError(w.T(), err)
				want := strconv.Itoa(read)
				nodes[0].Go(func() { require.NoError(w.T(), memos.Publish(publisher, want)) })
				for got, err := range stream.All() {
					require.NoError(w.T(), err)
					require.Equal(w.T(), want, got)
					break
				}
				sleep(reader, time.Duration(read%3)*time.Millisecond)
			}
		})
		w.Until("every stream has had its memo", time.Minute, func() string {
			if read < 30 {
				return fmt.Sprintf("stream %d waits", read)
			}
			return ""
		})

		var stream *pubsub.Stream[string]
		var got, want []string
		var end error
		reader.Do(func() {
			stream = testkit.Must(memos.Stream(context.Background(), reader.System(), pubsub.StreamConfig{}))
		})
		reader.Go(func() {
			for msg, err := range stream.All() {
				end = err
				if err == nil {
					got = append(got, msg)
				}
			}
		})
		publish := func(n *simtest.Node) {
			want = append(want, strconv.Itoa(len(want)))
			n.Do(func() { require.NoError(w.T(), memos.Publish(n.System(), want[len(want)-1])) })
		}
		w.Pause(reader, 5*time.Second)
		for range 14 {
			publish(nodes[0])
			w.Run(500 * time.Millisecond)
		}
		for _, n := range nodes[:2] {
			w.Until("all up", time.Minute, w.AllUp(nodes...))
			publish(n)
			w.Until("stopped", time.Minute, w.Stop(n))
			w.Restart(n)
		}
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.Run(10 * time.Second)
		publish(nodes[0])
		w.Run(time.Second)
		require.NoError(w.T(), end)
		require.Equal(w.T(), want, got)

		w.Forget(nodes[0], reader)
		publish(nodes[0])
		w.Sever(nodes[0], reader)
		w.Until("the stream has ended", 2*time.Minute, simtest.That(func() bool { return end != nil }))
		require.Equal(w.T(), want[:len(want)-1], got)
		require.ErrorIs(w.T(), end, pubsub.ErrGap)
	})
}
