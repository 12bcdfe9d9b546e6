package persistence_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// These are two releases of a state. The second one also counts the events.
type (
	sumOnly     struct{ Sum int }
	sumAndCount struct{ Sum, Count int }
)

func addToSum(s sumOnly) sumOnly          { return sumOnly{s.Sum + 1} }
func addToBoth(s sumAndCount) sumAndCount { return sumAndCount{s.Sum + 1, s.Count + 1} }

// stepping stores an event for each command true, and answers false with its state.
type stepping[S any] struct {
	persistence.Effects[S, storable]
	step func(S) S
}

func (b stepping[S]) Decide(s S, stores bool) persistence.Effect[S, storable] {
	if stores {
		return b.Persist(storable{})
	}
	return persistence.Reply(b.None(), actor.Returns[S]{}, s)
}

func (b stepping[S]) Evolve(s S, _ storable) S { return b.step(s) }

// deployment is the stored data of a program, and what its last release has done at the start.
type deployment struct {
	store        *persistence.Memory
	deleteEvents bool
	register     func(*codec.Registry) error // registers further types; may be nil

	replayed uint64
	warnings []string
}

// deploy runs the release whose state has the type S, stores some events, and returns the state.
func deploy[S any](t *testing.T, d *deployment, events int, step func(S) S) S {
	t.Helper()
	sys := testkit.New(t)
	require.NoError(t, codec.Register[storable](sys.Registry(), "step"))
	require.NoError(t, codec.Register[S](sys.Registry(), "state"))
	if d.register != nil {
		require.NoError(t, d.register(sys.Registry()))
	}
	d.warnings = nil
	defer sys.FollowLog(zerolog.WarnLevel, func(l actor.LogLine) { d.warnings = append(d.warnings, fmt.Sprintf("%s", l)) })()
	cfg := persistence.Config[S]{ID: id, Journal: d.store, Snapshots: d.store, SnapshotEvery: 10, DeleteEvents: d.deleteEvents}
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[bool] { return persistence.New(stepping[S]{step: step}, cfg) })
	require.NoError(t, err)
	for range events {
		synctest.Wait() // for the last snapshot
		ref.Tell(true)
	}
	state, err := actor.AskAs[S](t.Context(), ref.PID(), false)
	require.NoError(t, err)
	synctest.Wait()
	d.replayed = persistence.StatsOf(sys).Replayed
	require.NoError(t, sys.Stop(t.Context()))
	return state
}

// removeNotes turns the snapshots into those of release 0.10, which don't list the state's fields.
func (d *deployment) removeNotes(t *testing.T) {
	for to := uint64(persistence.SeqMax); ; {
		snap, err := d.store.LoadSnapshot(t.Context(), id, to)
		require.NoError(t, err)
		if snap.Seq == 0 {
			return
		}
		state, _, err := journals.UnwrapSnapshot(snap.Name, snap.Payload)
		require.NoError(t, err)
		snap.Name, snap.Payload, to = state.Name, state.Payload, snap.Seq-1
		require.NoError(t, d.store.SaveSnapshot(t.Context(), snap))
	}
}

// withSnapshotFormats runs test twice. The test calls convert once the first release has stored its snapshots.
func withSnapshotFormats(t *testing.T, test func(t *testing.T, d *deployment, convert func())) {
	for _, format := range []string{"with a list of fields", "without a list of fields"} {
		t.Run(format, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &deployment{store: persistence.NewMemory()}
				test(t, d, func() {
					if strings.HasPrefix(format, "without") {
						d.removeNotes(t)
					}
				})
			})
		})
	}
}

func TestANewFieldOfTheStateReflectsAllEvents(t *testing.T) {
	for _, events := range []int{20, 23} { // the new snapshot replaces the old one, or follows it
		withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
			deploy(t, d, events, addToSum)
			convert()
			require.Equal(t, sumAndCount{events, events}, deploy(t, d, 0, addToBoth))
			require.Equal(t, sumAndCount{events, events}, deploy(t, d, 0, addToBoth))
			require.Zero(t, d.replayed, "the history is replayed only once")
			require.Empty(t, d.warnings)
		})
	}
}

func TestANewFieldInAnInterfaceReflectsAllEvents(t *testing.T) {
	type holder struct{ Parts map[string]any }
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		d.register = func(r *codec.Registry) error { return codec.Register[sumOnly](r, "part") }
		old := func(h holder) holder {
			part, _ := h.Parts["a"].(sumOnly)
			return holder{map[string]any{"a": addToSum(part)}}
		}
		deploy(t, d, 23, old)
		convert()
		deploy(t, d, 0, old)
		require.EqualValues(t, 3, d.replayed, "the same release uses its snapshot")

		d.register = func(r *codec.Registry) error { return codec.Register[sumAndCount](r, "part") }
		state := deploy(t, d, 0, func(h holder) holder {
			part, _ := h.Parts["a"].(sumAndCount)
			return holder{map[string]any{"a": addToBoth(part)}}
		})
		require.Equal(t, sumAndCount{23, 23}, state.Parts["a"])
	})
}

func TestANewFieldOfAMapKeyReflectsAllEvents(t *testing.T) {
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		old := func(m map[sumOnly]int) map[sumOnly]int { return map[sumOnly]int{{1}: m[sumOnly{1}] + 1} }
		deploy(t, d, 23, old)
		convert()
		deploy(t, d, 0, old)
		require.EqualValues(t, 3, d.replayed, "the same release uses its snapshot")
		key := sumAndCount{1, 2}
		state := deploy(t, d, 0, func(m map[sumAndCount]int) map[sumAndCount]int { return map[sumAndCount]int{key: m[key] + 1} })
		require.Equal(t, 23, state[key])
	})
}

func TestARollbackOfTheProgramLeavesANewFieldComplete(t *testing.T) {
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		deploy(t, d, 13, addToBoth)
		convert()
		deploy(t, d, 20, addToSum)
		require.Equal(t, sumAndCount{33, 33}, deploy(t, d, 0, addToBoth))
	})
}

func TestAFieldThatStartsAtZeroNeedsNoReplay(t *testing.T) {
	type state struct {
		Sum    int
		Locked bool `troupe:"startsZero"`
	}
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		deploy(t, d, 23, addToSum)
		convert()
		require.Equal(t, state{Sum: 23}, deploy(t, d, 0, func(s state) state { return state{Sum: s.Sum + 1} }))
		require.EqualValues(t, 3, d.replayed)
	})
}

func TestANewFieldWhoseEventsAreDeletedIsNamedInTheLog(t *testing.T) {
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		d.deleteEvents = true
		deploy(t, d, 53, addToSum)
		convert()
		require.Equal(t, sumAndCount{53, 23}, deploy(t, d, 0, addToBoth), "all remaining events count")
		require.Len(t, d.warnings, 1)
		require.Contains(t, d.warnings[0], "Count of state")
		require.Equal(t, sumAndCount{53, 23}, deploy(t, d, 0, addToBoth))
	})
}

func TestAReplayThatFailsIsTriedAgainByTheNextRelease(t *testing.T) {
	withSnapshotFormats(t, func(t *testing.T, d *deployment, convert func()) {
		deploy(t, d, 23, addToSum)
		convert()
		state := deploy(t, d, 0, func(s sumAndCount) sumAndCount {
			if s.Sum == 12 {
				panic("an old kind of event")
			}
			return addToBoth(s)
		})
		require.Equal(t, sumAndCount{23, 3}, state)
		require.Len(t, d.warnings, 1)
		require.Contains(t, d.warnings[0], "an old kind of event")
		require.Equal(t, sumAndCount{23, 23}, deploy(t, d, 0, addToBoth))
	})
}
