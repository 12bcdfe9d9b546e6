package reading_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Each node follows three tallies during the faults of the simulator, and one node has no store. Every
// state that a follower or a projection sees must be a stored state, no follower may go back, and all
// must reach the last state. The followers of events must see each event once, unless it was deleted.
// In most seeds, the commands of a burst share an append.
func TestReadersSeeOnlyStoredStates(t *testing.T) {
	simtest.Run(t, short.Count(6), func(w *simtest.World) {
		const chaos = 40 * time.Second
		o := &observers{
			w: w, kind: w.Seed() % 3, services: map[*troupe.Node]*service{},
			totals: map[string][]int{}, followed: map[followerKey]uint64{}, projected: map[string]uint64{},
			names: map[string][]string{}, passed: map[followerKey]uint64{},
			commandsPerAppend: appends.DrawSetting(w.Rand("commands per append")),
		}
		w.OnAppend(o.note)
		cfg := troupetest.Config{StoreRoles: []string{"host"}}
		cfg.Settings.Sharding.Shards = 4
		simulation := troupetest.Simulate(w, o.setup, cfg)
		nodes := append(simulation.Fleet(2, "host"), simulation.Add("front"))
		w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))

		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")).WithFailover(w.Rand("failover")))
		done := w.Load(simtest.Load{Rate: 5, For: chaos}, func(c *simtest.Client) {
			id := followedIDs[c.Rand().IntN(len(followedIDs))]
			command := count{Words: []string{"x"}, Key: fmt.Sprint(c.Rand().Uint64()), Delete: c.Rand().IntN(25) == 0}
			_, _ = simtest.Call(c, id, func(ctx context.Context, node *simtest.Node, id string) (uint64, error) {
				if s := o.services[simulation.Node(node)]; s != nil {
					return actor.Call(ctx, s.entities.Ref(id), command)
				}
				return 0, simtest.ErrRefused
			})
		})
		burstsDone := w.Load(simtest.Load{Rate: 0.5, For: chaos}, func(c *simtest.Client) { o.burst(c, simulation) })
		w.Chaos(chaos)
		w.Until("the clients have finished", time.Minute, done)
		w.Until("the bursts have finished", time.Minute, burstsDone)
		w.Until("all nodes are up again", 3*time.Minute, w.AllUp(nodes...))
		w.Sometimes("a command shares an append", o.shared)
		for tries := 0; o.commandsPerAppend > 0 && o.shared == 0; tries++ { // few seeds need further bursts
			require.Less(w.T(), tries, 60, "each command has its own append")
			w.Run(time.Second) // an entity whose recovery has failed refuses commands for a while
			o.burst(w.Client(), simulation)
		}
		w.Until("all readers have the last states", 2*time.Minute, func() (pending string) {
			for _, id := range slices.Sorted(maps.Keys(o.totals)) {
				last := uint64(len(o.totals[id]))
				for _, node := range nodes {
					if seq := o.followed[followerKey{simulation.Node(node), id}]; seq != last {
						return fmt.Sprintf("%v follows %s at %d of %d", node, id, seq, last)
					}
					if seq := o.nextEvent(id, o.passed[followerKey{simulation.Node(node), id}]); o.kind != durable && seq > 0 {
						return fmt.Sprintf("%v hasn't seen event %d of %s", node, seq, id)
					}
				}
				if o.kind != retaining && o.totalAt(id, o.projected[id]) != o.totalAt(id, last) {
					return fmt.Sprintf("the projection has %s at %d of %d", id, o.projected[id], last)
				}
			}
			return ""
		})
		w.StaysBusy() // followers poll
	})
}

var followedIDs = []string{"a", "b", "c"}

// The kinds of entities.
const (
	keeping = iota
	retaining
	durable
)

type observers struct {
	w         *simtest.World
	kind      uint64
	services  map[*troupe.Node]*service
	followed  map[followerKey]uint64
	projected map[string]uint64
	// totals maps each entity's id to its total after each of its stored events, oldest first.
	totals map[string][]int
	// names maps each entity's id to the names of its stored events, oldest first.
	names map[string][]string
	// passed holds the sequence number at which each follower of events would resume.
	passed map[followerKey]uint64

	commandsPerAppend int
	shared            int // commands that were added to the append of an earlier one
}

// burst sends several commands to one tally at once, and waits for the answer to the last.
func (o *observers) burst(c *simtest.Client, simulation *troupetest.Simulation) {
	r := c.Rand()
	_, _ = simtest.Call(c, followedIDs[r.IntN(len(followedIDs))], func(ctx context.Context, node *simtest.Node, id string) (uint64, error) {
		s := o.services[simulation.Node(node)]
		if s == nil {
			return 0, simtest.ErrRefused
		}
		next := func() count { return count{Words: []string{"x"}, Key: fmt.Sprint(r.Uint64()), Delete: r.IntN(25) == 0} }
		for range 2 + r.IntN(5) {
			s.entities.Ref(id).Tell(next())
		}
		return actor.Call(ctx, s.entities.Ref(id), next())
	})
}

type followerKey struct {
	node *troupe.Node
	id   string
}

func (o *observers) totalAt(id string, seq uint64) int {
	if seq == 0 {
		return 0
	}
	return o.totals[id][seq-1]
}

// note updates the model of the states. Each command counts one word.
func (o *observers) note(a simtest.Appended) {
	if persistence.KindOf(a.ID) != "tally" {
		return
	}
	id := a.ID[len("tally/"):]
	o.shared += max(appends.Commands(a.Events)-1, 0)
	for _, e := range a.Events {
		total := o.totalAt(id, e.Seq-1)
		switch e.Name {
		case persistence.DeletedName:
			total = 0
		case journals.HandledName:
		default:
			total++
		}
		o.totals[id], o.names[id] = append(o.totals[id], total), append(o.names[id], e.Name)
	}
}

func (o *observers) check(who string, state troupe.State[tally]) {
	if state.Seq > uint64(len(o.totals[state.ID])) || state.Value.Total != o.totalAt(state.ID, state.Seq) || state.Value.Words["x"] != state.Value.Total {
		o.w.Failf("%s sees %+v, but the stored totals are %v", who, state, o.totals[state.ID])
	}
}

func (o *observers) setup(n *troupe.Node) error {
	s := &service{durable: o.kind == durable}
	o.services[n] = s
	s.cfg.Sharding.Role, s.cfg.Sharding.PassivateAfter = "host", 2*time.Second
	if o.kind == retaining {
		s.cfg.Persistence = persistence.Config[tally]{SnapshotEvery: 4, SnapshotsKept: 1, DeleteEvents: true}
	}
	s.cfg.Persistence.CommandsPerAppend = o.commandsPerAppend
	s.more = func(n *troupe.Node) (err error) {
		for _, id := range followedIDs {
			n.System().Executor().Go(func() { o.follow(n, s, id) })
			if o.kind != durable {
				n.System().Executor().Go(func() { o.followEvents(n, s, id) })
			}
		}
		if o.kind == retaining {
			return nil
		}
		_, err = troupe.StateProjection(n, "table", s.entities, func(_ context.Context, state troupe.State[tally], _ projection.Event) error {
			o.check("the projection", state)
			o.projected[state.ID] = state.Seq
			return nil
		}, troupe.ProjectionConfig{StateBytes: 5 << 10})
		return err
	}
	return s.setup(n)
}

// follow checks the states that a follower of id receives. If a long outage ends the iteration, it
// starts again.
func (o *observers) follow(n *troupe.Node, s *service, id string) {
	key := followerKey{n, id}
	for await.Sleep(n.Context(), n.System(), time.Second) == nil {
		began := n.System().Clock().Now()
		for state, err := range s.reader.Follow(n.Context(), id) {
			if err != nil {
				if n.Context().Err() == nil && n.System().Clock().Now().Sub(began) < time.Minute {
					o.w.Failf("a follower has ended early: %v", err)
				}
				break
			}
			o.check("a follower", state)
			if state.Seq < o.followed[key] {
				o.w.Failf("a follower of %s goes back from %d to %d", id, o.followed[key], state.Seq)
			}
			o.followed[key] = state.Seq
		}
	}
}

// nextEvent returns the number of the first event or deletion after seq, or 0 if there is none.
func (o *observers) nextEvent(id string, seq uint64) uint64 {
	for ; seq < uint64(len(o.names[id])); seq++ {
		if o.names[id][seq] != journals.HandledName {
			return seq + 1
		}
	}
	return 0
}

// followEvents follows the events of id. It resumes after a long outage has ended the iteration, and
// starts again from the state after a deletion.
func (o *observers) followEvents(n *troupe.Node, s *service, id string) {
	key := followerKey{n, id}
	for await.Sleep(n.Context(), n.System(), time.Second) == nil {
		began := n.System().Clock().Now()
		for e, err := range s.reader.Events(n.Context(), id, o.passed[key]) {
			switch want := o.nextEvent(id, o.passed[key]); {
			case err == nil && e.Seq == want:
				o.passed[key] = e.Seq
			case err == nil:
				o.w.Failf("a follower of %s sees event %d instead of %d", id, e.Seq, want)
			case errors.Is(err, persistence.ErrEventsDeleted):
				if o.kind != retaining && !slices.Contains(o.names[id][o.passed[key]:], persistence.DeletedName) {
					o.w.Failf("nothing was deleted after event %d: %v", o.passed[key], err)
				}
				if state, err := s.reader.Get(n.Context(), id); err == nil {
					o.passed[key] = state.Seq
				}
			case n.Context().Err() == nil && n.System().Clock().Now().Sub(began) < time.Minute:
				o.w.Failf("a follower of events has ended early: %v", err)
			}
		}
	}
}
