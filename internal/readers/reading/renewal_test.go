package reading_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// historyLength is the number of events that storeOutdated gives an entity.
const historyLength = 20

// storeOutdated stores a history for a tally, and a snapshot with the given wire name, as a version of
// the program would that lacks the field Total.
func storeOutdated(ctx context.Context, t testing.TB, store persistence.Store, id, stateName string) {
	type oldTally struct{ Words map[string]int }
	scope := codec.Scope{Registry: codec.NewRegistry()}
	require.NoError(t, codec.Register[oldTally](scope.Registry, stateName))
	require.NoError(t, codec.Register[counted](scope.Registry, "t.Counted"))
	encode := func(value any) (string, []byte) {
		name, payload, err := scope.Registry.Encode(scope, nil, value)
		require.NoError(t, err)
		return name, payload
	}
	snap := persistence.Snapshot{PersistenceID: "tally/" + id, Seq: historyLength}
	events := persistencetest.Events(snap.PersistenceID, actor.Epoch{}, 1, historyLength)
	for i := range events {
		events[i].Name, events[i].Payload = encode(counted{"x"})
	}
	snap.Name, snap.Payload = encode(oldTally{map[string]int{"x": historyLength}})
	require.NoError(t, store.Append(ctx, snap.PersistenceID, actor.Epoch{}, events))
	require.NoError(t, store.SaveSnapshot(ctx, snap))
}

// withSnapshots returns a service whose entities save snapshots, and its store.
func withSnapshots() (*service, persistence.Store) {
	s, store := &service{}, persistence.NewMemory()
	s.cfg.Persistence.Journal, s.cfg.Persistence.Snapshots, s.cfg.Persistence.SnapshotEvery = store, store, 10
	return s, store
}

// replayedByGet returns the number of events that a read of the entity replays.
func (s *service) replayedByGet(t *testing.T, id string) int64 {
	time.Sleep(time.Second) // lets an earlier renewal finish
	synctest.Wait()
	before := s.evolved.Load()
	require.Equal(t, historyLength, s.get(t, id).Value.Total)
	return min(s.evolved.Load()-before, historyLength) // the entity may already be recovering too
}

func TestAReadRenewsASnapshotThatItSkips(t *testing.T) {
	reads := map[string]func(*testing.T, *service){
		"Get":    func(t *testing.T, s *service) { s.get(t, "a") },
		"Follow": func(t *testing.T, s *service) { s.follow(t, "a").next() },
	}
	for method, read := range reads {
		for change, stateName := range map[string]string{"a new field": "t.Tally", "a new wire name": "t.OldTally"} {
			t.Run(method+" after "+change, func(t *testing.T) {
				s, store := withSnapshots()
				s.cfg.Sharding.PassivateAfter = 10 * time.Second
				s.run(t, func(t *testing.T) {
					storeOutdated(t.Context(), t, store, "a", stateName)
					read(t, s)
					require.Zero(t, s.replayedByGet(t, "a"))

					time.Sleep(3 * time.Minute)
					require.Zero(t, s.replayedByGet(t, "a"))
					synctest.Wait()
					require.Zero(t, s.entities.Stats().Entities)
					require.EqualValues(t, 1, persistence.StatsOf(s.node.System()).Recoveries, "only the first read has started the entity")
				})
			})
		}
	}
}

// A report is a cluster of its own, so an entity that it started would claim the journal of the service.
func TestANodeThatDoesNotOwnItsStoreRenewsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store := withSnapshots()
		var cfg troupetest.Config
		cfg.Settings.Store.Owner = troupe.None
		s.node = troupetest.Start(t, s.setup, cfg)
		storeOutdated(t.Context(), t, store, "a", "t.Tally")
		s.get(t, "a")
		require.EqualValues(t, historyLength, s.replayedByGet(t, "a"))
		require.Zero(t, persistence.StatsOf(s.node.System()).Recoveries)
	})
}

func TestReadsStartOneEntityASecond(t *testing.T) {
	s, store := withSnapshots()
	s.run(t, func(t *testing.T) {
		for i := range 30 {
			storeOutdated(t.Context(), t, store, fmt.Sprint(i), "t.Tally")
			s.get(t, fmt.Sprint(i))
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Second)
		require.EqualValues(t, 3, s.entities.Stats().Entities)
	})
}

// unsaved is a snapshot store that loses the snapshots of the entity "stuck".
type unsaved struct{ persistence.SnapshotStore }

func (s unsaved) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	if snap.PersistenceID == "tally/stuck" {
		return errDown
	}
	return s.SnapshotStore.SaveSnapshot(ctx, snap)
}

func TestAnEntityThatStaysOutdatedLeavesRenewalsToOthers(t *testing.T) {
	s, store := withSnapshots()
	s.cfg.Persistence.Snapshots = unsaved{store}
	s.run(t, func(t *testing.T) {
		storeOutdated(t.Context(), t, store, "stuck", "t.Tally")
		storeOutdated(t.Context(), t, store, "a", "t.Tally")
		for range 2 {
			require.EqualValues(t, historyLength, s.replayedByGet(t, "stuck"))
			s.get(t, "a")
		}
		require.Zero(t, s.replayedByGet(t, "a"))
	})
}

func TestAnOperatorsReadStartsNoEntity(t *testing.T) {
	s, store := withSnapshots()
	s.run(t, func(t *testing.T) {
		storeOutdated(t.Context(), t, store, "a", "t.Tally")
		_, err := reading.TypeOf(s.reader).StateAt(t.Context(), "a", 0)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Zero(t, s.entities.Stats().Entities)
	})
}

// The front has no store, and so can't set Remember even if the hosts do.
func TestTheHostDecidesWhetherAReadStartsAnEntity(t *testing.T) {
	for _, reader := range []string{"host", "front"} {
		for remembered, started := range map[bool]int{false: 1, true: 0} {
			t.Run(fmt.Sprintf("%s, remembered: %t", reader, remembered), func(t *testing.T) {
				simtest.Run(t, 1, func(w *simtest.World) {
					services := map[string]*service{}
					simulation := troupetest.Simulate(w, func(n *troupe.Node) error {
						s, name := &service{}, "front"
						s.cfg.Sharding.Role, s.cfg.Persistence.SnapshotEvery = "host", 10
						if n.HasRole("host") {
							name = "host"
							if remembered {
								s.cfg.Sharding.Remember = remember.New(n.Backend().Store)
							}
						}
						services[name] = s
						return s.setup(n)
					}, troupetest.Config{StoreRoles: []string{"host"}})
					nodes := map[string]*simtest.Node{"host": simulation.Add("host", "host"), "front": simulation.Add("front")}
					w.Until("all nodes are up", time.Minute, w.AllUp(nodes["host"], nodes["front"]))
					require.NoError(w.T(), call(w, nodes["host"], time.Minute, func(ctx context.Context) error {
						storeOutdated(ctx, w.T(), simulation.Node(nodes["host"]).Backend().Store, "a", "t.Tally")
						return nil
					}))
					require.NoError(w.T(), call(w, nodes[reader], time.Minute, services[reader].methods("a")[0]))
					w.Run(20 * time.Second)
					nodes["host"].Do(func() { require.EqualValues(w.T(), started, services["host"].entities.Stats().Entities) })
				})
			})
		}
	}
}
