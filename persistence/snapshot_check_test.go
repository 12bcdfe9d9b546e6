package persistence_test

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

type (
	// fragileState has several parts that a snapshot may fail to restore.
	fragileState struct {
		Current, First *sumOnly
		Due            time.Time
		cache          int `msgpack:"-"`
	}
	// fragileKeeper applies its function for each command true, and deletes its data for false.
	fragileKeeper struct {
		persistence.Effects[fragileState, bool]
		step func(fragileState) fragileState
	}
	// eagerKeeper asks for a snapshot after each event, and so needs no SnapshotEvery.
	eagerKeeper struct{ fragileKeeper }
)

func (k fragileKeeper) Decide(_ fragileState, stores bool) persistence.Effect[fragileState, bool] {
	if stores {
		return k.Persist(true)
	}
	return k.Delete()
}

func (k fragileKeeper) Evolve(s fragileState, _ bool) fragileState { return k.step(s) }
func (eagerKeeper) SnapshotAfter(fragileState, bool) bool          { return true }

func sharePointer(s fragileState) fragileState {
	s.First = &sumOnly{}
	s.Current = s.First
	return s
}

func fillCache(s fragileState) fragileState { s.cache = 1; return s }

// fragileHost is a system with a store, whose test kit collects its errors.
type fragileHost struct {
	sys *actor.System
	kit *errorRecorder
	cfg persistence.Config[fragileState]
}

func newFragileHost(t *testing.T) *fragileHost {
	store, kit := persistence.NewMemory(), &errorRecorder{TB: t}
	h := &fragileHost{testkit.New(kit), kit, persistence.Config[fragileState]{ID: "fragile/1", Journal: store, Snapshots: store}}
	require.NoError(t, codec.Register[fragileState](h.sys.Registry(), "test.Fragile.v1"))
	return h
}

// run starts the entity, and sends it the commands.
func (h *fragileHost) run(b persistence.Behaviour[fragileState, bool, bool], commands ...bool) actor.Ref[bool] {
	ref := testkit.Must(actor.SpawnTyped(h.sys, "", func() actor.Receiver[bool] { return persistence.New(b, h.cfg) }))
	for _, command := range commands {
		ref.Tell(command)
		synctest.Wait()
	}
	synctest.Wait()
	return ref
}

// adapt adds an adapter that applies f to each snapshot that is read.
func (h *fragileHost) adapt(f func(fragileState) fragileState) {
	h.cfg.Adapters = testkit.Must(persistence.NewAdapters(h.sys.Registry(),
		persistence.FromJournal("test.Fragile.v1", func(s fragileState) []fragileState { return []fragileState{f(s)} })))
}

func (h *fragileHost) isReported() bool {
	return len(component.FaultsOf(h.sys).Faults(component.LossySnapshot)) > 0
}

func TestAnActorWithSnapshotEveryRefusesAnOmittedField(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFragileHost(t)
		h.cfg.SnapshotEvery = 1
		err := persistence.New(fragileKeeper{}, h.cfg).(states.SnapshotChecker).CheckSnapshotType(h.sys, reflect.TypeFor[fragileState]())
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "fragileState.cache")
		require.ErrorContains(t, err, `troupe:"lossy"`)
		h.run(fragileKeeper{step: fillCache}, true)
		require.Zero(t, persistence.StatsOf(h.sys).Recoveries)
	})
}

func TestASnapshotThatWouldChangeTheStateIsNotSaved(t *testing.T) {
	for field, step := range map[string]func(fragileState) fragileState{"fragileState.Current": sharePointer, "fragileState.cache": fillCache} {
		synctest.Test(t, func(t *testing.T) {
			h := newFragileHost(t)
			h.run(eagerKeeper{fragileKeeper{step: step}}, true, true)
			stats := persistence.StatsOf(h.sys)
			require.Equal(t, [2]uint64{0, 2}, [2]uint64{stats.Snapshots, stats.FailedSnapshots})
			require.Len(t, h.kit.errors, 1)
			require.Contains(t, h.kit.errors[0], field)
		})
	}
}

func TestEventsAreDeletedOnlyIfAnAdapterRestoresTheState(t *testing.T) {
	for firstEvent, adapter := range map[uint64]func(fragileState) fragileState{1: sharePointer, 4: fillCache} {
		synctest.Test(t, func(t *testing.T) {
			h := newFragileHost(t)
			h.cfg.SnapshotEvery, h.cfg.DeleteEvents = 1, true
			h.adapt(adapter)
			h.run(fragileKeeper{step: fillCache}, true, true, true, true, true)
			var seqs []uint64
			for e, err := range h.cfg.Journal.Replay(t.Context(), h.cfg.ID, 1, persistence.SeqMax) {
				require.NoError(t, err)
				seqs = append(seqs, e.Seq)
			}
			require.Equal(t, firstEvent, seqs[0])
			require.Equal(t, firstEvent == 1, h.isReported())
		})
	}
}

func TestTheReportOfALossySnapshotEndsWithTheTrouble(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *fragileHost, actor.Ref[bool]){
		"the entity deletes its data": func(_ *testing.T, _ *fragileHost, ref actor.Ref[bool]) { ref.Tell(false) },
		"its next incarnation saves a snapshot": func(_ *testing.T, h *fragileHost, ref actor.Ref[bool]) {
			h.sys.StopActor(ref)
			synctest.Wait()
			h.run(eagerKeeper{fragileKeeper{step: func(s fragileState) fragileState { return s }}}, true)
		},
		"it has stopped long ago": func(t *testing.T, h *fragileHost, ref actor.Ref[bool]) {
			h.sys.StopActor(ref)
			time.Sleep(9 * time.Minute)
			require.True(t, h.isReported())
			time.Sleep(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFragileHost(t)
				ref := h.run(eagerKeeper{fragileKeeper{step: sharePointer}}, true)
				time.Sleep(time.Hour)
				require.True(t, h.isReported())
				end(t, h, ref)
				synctest.Wait()
				require.False(t, h.isReported())
			})
		})
	}
}

func TestACheckpointMayChangeOnlyWhatTheEntitysOwnSnapshotsMay(t *testing.T) {
	setZone := func(s fragileState) fragileState {
		s.Due = time.Date(2030, 1, 1, 0, 0, 0, 0, time.FixedZone("CET", 3600))
		return s
	}
	checkpoint := func(b persistence.Behaviour[fragileState, bool, bool]) (err error) {
		synctest.Test(t, func(t *testing.T) {
			h := newFragileHost(t)
			h.run(b, true)
			h.cfg.Snapshots = nil // the cursor replays the event
			cursor := persistence.New(b, h.cfg).(states.Persistent).NewCursor(h.sys)
			testkit.Must(cursor.Read(t.Context(), 0))
			_, _, err = cursor.Snapshot()
		})
		return err
	}
	require.NoError(t, checkpoint(eagerKeeper{fragileKeeper{step: setZone}}))
	require.ErrorContains(t, checkpoint(fragileKeeper{step: setZone}), "fragileState.Due")
	require.ErrorContains(t, checkpoint(eagerKeeper{fragileKeeper{step: sharePointer}}), "separate copies")
	require.ErrorContains(t, checkpoint(fragileKeeper{step: sharePointer}), "separate copies")
}
