package persistence_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit"
)

// distant is a store whose calls take a millisecond, except those that a test slows down.
type distant struct {
	*persistencetest.Faulty
	memory *persistence.Memory
	slowed atomic.Int64 // number of slowed calls in progress
}

// newDistant returns a store in which the calls of the kind slow take the given time.
func newDistant(sys *actor.System, slow op, takes time.Duration) *distant {
	d := &distant{memory: persistence.NewMemory()}
	d.Faulty = persistencetest.NewFaulty(d.memory, func(o op, _ string, _ int) persistencetest.Fault {
		if o != slow {
			return persistencetest.Slow(sys.Clock(), time.Millisecond)
		}
		return persistencetest.Fault{Hold: func(ctx context.Context) {
			d.slowed.Add(1)
			defer d.slowed.Add(-1)
			persistencetest.Slow(sys.Clock(), takes).Hold(ctx)
		}}
	})
	return d
}

// pruning returns the settings of a wallet that keeps only the events after its second last
// snapshot.
func (d *distant) pruning(every int) persistence.Config[purse] {
	return persistence.Config[purse]{Journal: d, Snapshots: d, SnapshotEvery: every, SnapshotsKept: 1, DeleteEvents: true}
}

func (d *distant) snapshots(t *testing.T) (seqs []uint64) {
	for to := persistence.SeqMax; ; to = seqs[len(seqs)-1] - 1 {
		snap, err := d.memory.LoadSnapshot(t.Context(), id, to)
		require.NoError(t, err)
		if snap.Seq == 0 {
			return seqs
		}
		seqs = append(seqs, snap.Seq)
	}
}

// visit starts a wallet, makes it store one event and stop itself, and waits until it has stopped.
func visit(t *testing.T, sys *actor.System, cfg persistence.Config[purse]) {
	ref := spawn(t, sys, wallet{}, cfg)
	ask(t, ref, leave{})
	gone(t, sys, ref)
}

func TestOldEventsAreDeletedAlthoughEachIncarnationStoresOneEvent(t *testing.T) {
	for name, end := range map[string]func(*actor.System, actor.Ref[command]){
		"Stop":       func(sys *actor.System, ref actor.Ref[command]) { sys.StopActor(ref) },
		"PoisonPill": func(_ *actor.System, ref actor.Ref[command]) { ref.PID().Tell(actor.PoisonPill{}) },
		"Drain":      func(_ *actor.System, ref actor.Ref[command]) { ref.PID().Tell(lifecycle.Drain{}) },
		"restart":    func(_ *actor.System, ref actor.Ref[command]) { ref.Tell(explode{}) },
		"system":     func(sys *actor.System, _ actor.Ref[command]) { require.NoError(t, sys.Stop(context.Background())) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newDistant(system(t), persistencetest.OpSaveSnapshot, 700*time.Millisecond)
				for range 10 {
					sys := system(t)
					ref := spawn(t, sys, wallet{}, store.pruning(5))
					ask(t, ref, deposit{Amount: 1})
					end(sys, ref)
					time.Sleep(time.Second)
				}
				require.Len(t, names(t, store.memory, id), 5)
				require.Equal(t, []uint64{10, 5}, store.snapshots(t))
			})
		})
	}
}

func TestThenStopNeitherCancelsTheCleanUpNorWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpDeleteTo, 3*time.Second)
		for range 20 {
			began := time.Now()
			visit(t, sys, store.pruning(5))
			require.Less(t, time.Since(began), 10*time.Millisecond)
			time.Sleep(time.Second)
		}
		time.Sleep(3 * time.Second)
		require.Len(t, names(t, store.memory, id), 5)
		require.Equal(t, []uint64{20, 15}, store.snapshots(t))
		require.EqualValues(t, 4, persistence.StatsOf(sys).Snapshots)
	})
}

func TestADurableStateThatStopsDeletesItsEarlierStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpDeleteTo, 100*time.Millisecond)
		for range 40 {
			ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[pay] {
				return persistence.NewState(till{}, persistence.Config[purse]{ID: id, Journal: store})
			})
			require.NoError(t, err)
			_, err = actor.Ask(t.Context(), ref, pay{Amount: 1})
			require.NoError(t, err)
			sys.StopActor(ref)
			time.Sleep(time.Second)
		}
		require.Len(t, names(t, store.memory, id), 1)
	})
}

func TestAHangingCleanUpDelaysAHandOffAndAShutdownOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpDeleteTo, time.Hour)
		ref := spawn(t, sys, wallet{}, store.pruning(1))
		ask(t, ref, deposit{Amount: 1})
		time.Sleep(time.Second)
		ask(t, ref, deposit{Amount: 1})
		began := time.Now()
		ref.PID().Tell(lifecycle.Drain{})
		gone(t, sys, ref)
		require.Equal(t, 500*time.Millisecond, time.Since(began))
		require.NoError(t, sys.Stop(t.Context()))
		// The store's call is cancelled after 3.75 s. Stop also waits for the scheduler's monitor, which
		// may sleep a few more milliseconds, depending on how the goroutines are scheduled.
		require.InDelta(t, 4250*time.Millisecond, time.Since(began), float64(100*time.Millisecond))
		require.Zero(t, store.slowed.Load())

		store.Decide(nil)
		visit(t, system(t), store.pruning(1))
		time.Sleep(time.Second)
		require.Len(t, names(t, store.memory, id), 1, "the next snapshot catches up")
	})
}

func TestAShutdownWaitsForASnapshotAsLongAsItsTimeAllows(t *testing.T) {
	const s = time.Second
	longPhase := map[actor.Phase]actor.PhaseConfig{actor.PhaseActorSystemTerminate: {Timeout: time.Minute}}
	for name, c := range map[string]struct {
		cfg             actor.Config
		takes, deadline time.Duration
		saved           []uint64
	}{
		"within half of the last phase": {takes: 3 * s, deadline: time.Hour, saved: []uint64{1}},
		"a longer phase":                {cfg: actor.Config{Shutdown: longPhase}, takes: 8 * s, deadline: time.Hour, saved: []uint64{1}},
		"a short deadline of Stop":      {takes: 3 * s, deadline: 3 * s},
		"a short stop budget":           {cfg: actor.Config{StopBudget: 3 * s}, takes: 3 * s, deadline: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.cfg.Registry = registry(t)
				sys := testkit.New(t, c.cfg)
				store := newDistant(sys, persistencetest.OpSaveSnapshot, c.takes)
				visit(t, sys, store.pruning(1))
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				require.NoError(t, sys.Stop(ctx))
				require.Equal(t, c.saved, store.snapshots(t))
			})
		})
	}
}

func TestARunningActorLearnsOfASlowSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store, p := newDistant(sys, persistencetest.OpSaveSnapshot, time.Second), testkit.NewProbe(t, sys)
		ask(t, spawn(t, sys, snapshotting(p), store.pruning(1)), deposit{Amount: 1})
		p.Expect(persistence.SnapshotSaved{Seq: 1})
	})
}

func TestTheCleanUpsOfStoppedActorsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpSaveSnapshot, time.Hour)
		cfg := store.pruning(1)
		cfg.WriteTimeout = time.Minute
		for range 10 {
			visit(t, sys, cfg)
		}
		synctest.Wait()
		require.EqualValues(t, 1, store.slowed.Load(), "one for each persistence id")
		for i := range 1100 {
			cfg.ID = fmt.Sprint("wallet/", i)
			visit(t, sys, cfg)
		}
		synctest.Wait()
		require.EqualValues(t, 1024, store.slowed.Load())
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Zero(t, store.slowed.Load())
		visit(t, sys, cfg)
		synctest.Wait()
		require.EqualValues(t, 1, store.slowed.Load(), "the finished ones no longer count")
	})
}

// lateSnapshots is a snapshot store that takes a second to store a snapshot, and two more to answer.
type lateSnapshots struct {
	*persistence.Memory
	stubborn bool // whether it stores the snapshot even if the call is cancelled
}

func (s lateSnapshots) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	pause := func(d time.Duration) {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	if s.stubborn {
		ctx = context.WithoutCancel(ctx)
	}
	pause(time.Second)
	defer pause(2 * time.Second)
	return s.Memory.SaveSnapshot(ctx, snap)
}

func TestALateSnapshotDoesNotBringErasedDataBack(t *testing.T) {
	for name, c := range map[string]struct{ stubborn, stops, moves, reused, shutsDown, unreadable bool }{
		"in the same incarnation":     {stubborn: true},
		"before a shutdown":           {shutsDown: true},
		"in the next incarnation":     {stubborn: true, stops: true},
		"stopped, before a shutdown":  {stops: true, shutsDown: true},
		"on another node":             {stops: true, moves: true},
		"on a node that then uses it": {stops: true, moves: true, reused: true},
		"moved, before a shutdown":    {stops: true, moves: true, shutsDown: true},
		"while reads fail":            {stops: true, unreadable: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, memory := system(t), persistence.NewMemory()
				var readsFail atomic.Bool
				first, journal := sys, persistencetest.NewFaulty(memory, func(o op, _ string, _ int) persistencetest.Fault {
					if o == persistencetest.OpReplay && readsFail.CompareAndSwap(true, false) {
						return persistencetest.Refuse()
					}
					return persistencetest.Fault{}
				})
				cfg := persistence.Config[purse]{Journal: journal, Snapshots: lateSnapshots{memory, c.stubborn}, SnapshotEvery: 1, DeleteEvents: true}
				ref := spawn(t, sys, wallet{}, cfg)
				if c.stops {
					ask(t, ref, leave{})
					gone(t, sys, ref)
					if c.moves {
						sys = system(t)
					}
					cfg.SnapshotEvery = 100
					ref = spawn(t, sys, wallet{}, cfg)
				} else {
					ask(t, ref, deposit{Amount: 1})
				}
				ask(t, ref, erase{})
				if c.reused { // retention removes the event that records the erasure
					ask(t, ref, deposit{Amount: 1})
					require.NoError(t, memory.DeleteTo(t.Context(), id, actor.Epoch{}, 2))
				}
				readsFail.Store(c.unreadable)
				if c.shutsDown {
					require.NoError(t, first.Stop(t.Context()))
				}
				time.Sleep(time.Minute)
				snap, err := memory.LoadSnapshot(t.Context(), id, 1)
				require.NoError(t, err)
				require.Zero(t, snap.Seq)
			})
		})
	}
}

func TestALateSnapshotOfLostEventsIsRemovedAndDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpSaveSnapshot, time.Second)
		visit(t, sys, store.pruning(1))
		time.Sleep(time.Minute)
		visit(t, sys, store.pruning(1))
		require.NoError(t, store.memory.SetHead(t.Context(), id, persistence.Head{Highest: 1})) // as after a failover
		time.Sleep(time.Minute)
		require.Equal(t, []uint64{1}, store.snapshots(t))
		require.Len(t, names(t, store.memory, id), 1)

		visit(t, sys, store.pruning(2))
		require.NoError(t, store.memory.SetHead(t.Context(), id, persistence.Head{Highest: 1}))
		visit(t, sys, store.pruning(100))
		time.Sleep(time.Minute)
		require.Equal(t, []uint64{1}, store.snapshots(t), "the event that the snapshot ends with is another one now")
	})
}

// Only one clean-up of an id outlives its actor, so the second save is cancelled.
func TestACancelledSaveRemovesItsSnapshotOfErasedData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, memory := system(t), persistence.NewMemory()
		cfg := persistence.Config[purse]{Journal: memory, Snapshots: lateSnapshots{memory, true}, SnapshotEvery: 1}
		visit(t, sys, cfg)
		visit(t, sys, cfg)
		cfg.SnapshotEvery = 100
		ask(t, spawn(t, sys, wallet{}, cfg), erase{})
		time.Sleep(time.Minute)
		snap, err := memory.LoadSnapshot(t.Context(), id, 2)
		require.NoError(t, err)
		require.Zero(t, snap.Seq)
	})
}

func TestAnErasureLeavesTheSameIDInAnotherJournalAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		erased, kept := persistence.NewMemory(), newDistant(sys, persistencetest.OpSaveSnapshot, time.Second)
		visit(t, sys, kept.pruning(1))
		ref := spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: erased, Snapshots: erased})
		ask(t, ref, deposit{Amount: 1})
		ask(t, ref, erase{})
		time.Sleep(time.Minute)
		require.Equal(t, []uint64{1}, kept.snapshots(t))
	})
}

func TestAShutdownDoesNotWaitOnAClockThatStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t, actor.Config{Clock: testkit.NewClock(), Registry: system(t).Registry()})
		memory := persistence.NewMemory()
		cfg := persistence.Config[purse]{Journal: memory, Snapshots: lateSnapshots{Memory: memory}, SnapshotEvery: 1}
		ask(t, spawn(t, sys, wallet{}, cfg), deposit{Amount: 1})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		require.NoError(t, sys.Stop(ctx))
	})
}

// The journal may have lost events, as in a failover. A snapshot of them would stop all recoveries.
func TestAFailedWriteCancelsTheSnapshotInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		store := newDistant(sys, persistencetest.OpSaveSnapshot, 3*time.Second)
		ref := spawn(t, sys, wallet{}, store.pruning(1))
		ask(t, ref, deposit{Amount: 1})
		synctest.Wait()
		store.Decide(func(op, string, int) persistencetest.Fault {
			return persistencetest.Fault{Before: persistence.ErrConflict}
		})
		_, err := actor.Ask(t.Context(), ref, deposit{Amount: 1})
		require.ErrorIs(t, err, persistence.ErrConflict)
		time.Sleep(time.Minute)
		require.Empty(t, store.snapshots(t))
	})
}

// deletedRanges is a snapshot store that records its deletions, and fails the second.
type deletedRanges struct {
	persistence.SnapshotStore
	ranges chan [2]uint64
}

func (d deletedRanges) DeleteSnapshots(ctx context.Context, id string, from, to uint64) error {
	d.ranges <- [2]uint64{max(from, scan.FirstSnapshot(ctx, id)), to}
	if len(d.ranges) == 2 {
		return persistence.ErrUnavailable
	}
	return d.SnapshotStore.DeleteSnapshots(ctx, id, from, to)
}

// During a backup, PostgreSQL would visit every snapshot that was deleted in the same range before.
func TestADeletionOfSnapshotsBeginsWhereTheLastSuccessfulOneEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, memory := system(t), persistence.NewMemory()
		store := deletedRanges{memory, make(chan [2]uint64, 10)}
		ref := spawn(t, sys, wallet{}, persistence.Config[purse]{Journal: memory, Snapshots: store, SnapshotEvery: 5, SnapshotsKept: 1})
		for range 20 {
			ask(t, ref, deposit{Amount: 1})
			time.Sleep(time.Second)
		}
		for _, want := range [][2]uint64{{0, 4}, {5, 9}, {5, 14}, {15, 19}} {
			require.Equal(t, want, <-store.ranges)
		}
	})
}
