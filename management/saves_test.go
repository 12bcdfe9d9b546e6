package management_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/sharding"
)

// padStore keeps only the version of a single pad.
type padStore struct {
	mu      sync.Mutex
	version int
	err     error
}

func (s *padStore) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *padStore) Load(context.Context, string) (*string, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return nil, strconv.Itoa(s.version), s.err
}

func (s *padStore) Save(_ context.Context, _ string, _ *string, version string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.err != nil:
		return "", s.err
	case version != strconv.Itoa(s.version):
		return "", sharding.ErrConflict
	}
	s.version++
	return strconv.Itoa(s.version), nil
}

func startSavedPads(t *testing.T, cl *cluster.Cluster, backups int, store *padStore) padHost {
	t.Helper()
	require.NoError(t, codec.Register[write](cl.System().Registry(), "test.Write"))
	pads, err := sharding.Start(cl, sharding.Config[write]{
		Name: "pad", Shards: 1, Backups: backups, Save: sharding.In(store),
		New: func(*sharding.Entity) actor.Receiver[write] { return &pad{} },
	})
	require.NoError(t, err)
	n := &node{t: t, sys: cl.System(), cl: cl}
	n.manage(management.Config{Token: token})
	return padHost{n, pads}
}

func (h padHost) writeOne() error {
	_, err := actor.Ask(h.t.Context(), h.pads.Ref("0"), write{Text: "a line of text"})
	return err
}

func TestAConflictIsCountedAndReported(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		store := &padStore{}
		h := startSavedPads(t, w.Start("a:1")[0], 0, store)
		require.NoError(t, h.writeOne())
		require.NotContains(t, h.findings(), "changes-dropped")
		store.change(func() { store.version++ })
		require.ErrorContains(t, h.writeOne(), "somebody else has changed")
		figures := h.figures()
		for name, want := range map[string]float64{
			"state_saves_total": 1, "state_save_conflicts_total": 1, "unsaved_states_dropped_total": 1, "state_store_failures_total": 0, "unsaved_states": 0,
		} {
			require.Contains(t, figures, name+" pad")
			require.Equal(t, want, figures[name+" pad"], name)
		}
		require.Contains(t, h.awaitFinding("changes-dropped", true, 5*time.Second), "pad")
		require.NotContains(t, h.findings(), "saves-failing")
	})
}

func TestAFailingStoreIsReportedUntilItWorks(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		store := &padStore{}
		var hosts []padHost
		for _, cl := range w.Start("a:1", "b:1") {
			hosts = append(hosts, startSavedPads(t, cl, 1, store))
		}
		require.NoError(t, hosts[0].writeOne())
		h := hosts[len(hosts[1].pads.Shards())] // the one that hosts the only shard
		w.Until("the shard has a copy", time.Minute, func() bool { return h.pads.Shards()[0].Backup.Status == sharding.BackupHeld })

		store.change(func() { store.err = errors.New("the disk is full") })
		require.NoError(t, h.writeOne())
		require.Contains(t, h.awaitFinding("saves-failing", true, 20*time.Second), "pad (the disk is full)")
		time.Sleep(maxUnsavedAge)
		require.Contains(t, h.findings()["saves-failing"], "1 states, for up to", "the backlog is a consequence")
		figures := h.figures()
		require.Equal(t, 1.0, figures["unsaved_states pad"])
		require.Greater(t, figures["unsaved_state_age_seconds pad"], maxUnsavedAge.Seconds())
		require.Positive(t, figures["state_store_failures_total pad"])

		store.change(func() { store.err = nil })
		h.awaitFinding("saves-failing", false, 5*time.Second)
		require.NotContains(t, h.findings(), "saves-behind")
		require.Zero(t, h.figures()["unsaved_state_age_seconds pad"])
	})
}

// maxUnsavedAge is the virtual time after which the doctor reports an unsaved state.
const maxUnsavedAge = 30 * time.Second
