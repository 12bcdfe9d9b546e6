package troupetest_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// notepad holds its last note as an int, which a snapshot can't restore, unless the note is 0.
	notepad  struct{ Last any }
	notepads struct {
		persistence.Effects[notepad, int]
	}
	indexed struct {
		//lint:ignore U1000 only reflection reads it
		index map[int]bool `msgpack:"-"`
	}
	indexes struct {
		persistence.Effects[indexed, int]
	}
)

func (b notepads) Decide(_ notepad, note int) persistence.Effect[notepad, int] {
	return b.Persist(note)
}

func (notepads) Evolve(_ notepad, note int) notepad {
	if note == 0 {
		return notepad{}
	}
	return notepad{note}
}

func (b indexes) Decide(indexed, int) persistence.Effect[indexed, int] { return b.None() }
func (indexes) Evolve(s indexed, _ int) indexed                        { return s }

func startNotepads(n *troupe.Node) (*troupe.Entities[int], error) {
	var cfg troupe.EntityConfig[notepad, int]
	cfg.Persistence.SnapshotEvery = 1
	troupe.MustSucceed(n.Register(troupe.Named[notepad]("test.Notepad.v1")))
	return troupe.EventSourced(n, "notepad", notepads{}, cfg)
}

// failureList collects the errors that a test kit reports, instead of failing the test.
type failureList struct {
	testing.TB
	texts []string
}

func (l *failureList) Errorf(format string, args ...any) {
	l.texts = append(l.texts, fmt.Sprintf(format, args...))
}

func TestALossySnapshotFailsTheTestAndIsReportedUntilOneSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pads *troupe.Entities[int]
		failures := &failureList{TB: t}
		node := troupetest.Start(failures, func(n *troupe.Node) (err error) {
			pads, err = startNotepads(n)
			return err
		})
		isReportedAfter := func(note int) bool {
			pads.Ref("1").Tell(note)
			time.Sleep(5 * time.Second)
			return slices.ContainsFunc(doctor.Examine(node.Cluster()), func(f doctor.Finding) bool { return f.Rule == "lossy-snapshot" })
		}
		require.True(t, isReportedAfter(1))
		require.False(t, isReportedAfter(0))
		require.Len(t, failures.texts, 1)
		require.Contains(t, failures.texts[0], "notepad.Last holds a value of type int64")
	})
}

func TestALossySnapshotFailsASimulation(t *testing.T) {
	err := simtest.Measure(1, func(w *simtest.World) {
		var pads *troupe.Entities[int]
		node := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			pads, err = startNotepads(n)
			return err
		}).Add("a")
		w.Until("the node is up", time.Minute, w.AllUp(node))
		node.Do(func() { pads.Ref("1").Tell(1) })
		w.Run(10 * time.Second)
	})
	require.ErrorContains(t, err, `"notepad/1" saves no snapshots`)
}

func TestANodeDoesNotStartIfSnapshotsOmitAField(t *testing.T) {
	register := func(n *troupe.Node) error { return n.Register(troupe.Named[indexed]("test.Indexed.v1")) }
	for kind, declare := range map[string]func(*troupe.Node, persistence.Config[indexed]) error{
		"entities": func(n *troupe.Node, cfg persistence.Config[indexed]) error {
			_, err := troupe.EventSourced(n, "index", indexes{}, troupe.EntityConfig[indexed, int]{Persistence: cfg})
			return err
		},
		"singleton": func(n *troupe.Node, cfg persistence.Config[indexed]) error {
			_, err := troupe.EventSourcedSingleton(n, "index", indexes{}, troupe.SingletonConfig[indexed, int]{Persistence: cfg})
			return err
		},
	} {
		start := func(snapshotEvery int, registersFirst bool) error {
			return simtest.Measure(1, func(w *simtest.World) {
				node := troupetest.Simulate(w, func(n *troupe.Node) error {
					if registersFirst {
						troupe.MustSucceed(register(n))
					}
					if err := declare(n, persistence.Config[indexed]{SnapshotEvery: snapshotEvery}); err != nil || registersFirst {
						return err
					}
					return register(n)
				}).Add("a")
				w.Until("the node is up", time.Minute, w.AllUp(node))
			})
		}
		t.Run(kind, func(t *testing.T) {
			require.NoError(t, start(0, true), "without snapshots, a cache needs no tag")
			for _, registersFirst := range []bool{true, false} {
				require.ErrorContains(t, start(10, registersFirst), "snapshots omit the field troupetest_test.indexed.index")
			}
		})
	}
}
