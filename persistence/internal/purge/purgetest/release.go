package purgetest

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

// Store is a store under test.
type Store interface {
	persistence.Store
	persistence.Repairer
}

var older, owner, newer = actor.Epoch{Cluster: 7, Count: 1}, actor.Epoch{Cluster: 7, Count: 2}, actor.Epoch{Cluster: 7, Count: 3}

// Releases checks that s removes the head of an entity that has claimed its id and then released
// the claim without storing anything, and that s keeps all heads that are still needed. s must be
// empty. reopen must close the store, which completes the removals, and open the same data again.
func Releases(t *testing.T, s Store, reopen func() Store) {
	ctx := t.Context()
	claim := func(id string, epoch actor.Epoch) *provisional.Claim {
		c := new(provisional.Claim)
		_, err := s.Claim(provisional.With(ctx, c), id, epoch)
		require.NoError(t, err)
		return c
	}
	want := map[string]persistence.Head{
		"contested": {Fence: owner}, "superseded": {Fence: newer}, "written": {Highest: 1, Fence: owner}, "snapshot": {Fence: owner},
		"overlapped": {Fence: owner}, "restarted": {Fence: owner}, "restarted twice": {}, "moved": {},
	}
	claim("contested", older) // by an actor that still runs
	claim("contested", owner).Release()

	superseded := claim("superseded", owner)
	claim("superseded", newer)
	superseded.Release()

	overlapped := claim("overlapped", owner)
	claim("overlapped", owner) // by a successor that starts before its predecessor has stopped
	overlapped.Release()
	claim("overlapped", owner).Release()

	written := claim("written", owner)
	require.NoError(t, appendFirst(ctx, s, "written", owner))
	written.Release()

	snapshot := claim("snapshot", owner)
	require.NoError(t, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "snapshot", Seq: 1, Epoch: owner, Name: "s"}))
	snapshot.Release()

	claim("restarted", owner).Release()
	claim("restarted", owner)
	claim("restarted twice", owner).Release()
	claim("restarted twice", owner).Release()
	claim("moved", owner).Release()
	claim("moved", newer).Release()
	for i := range 20 {
		unused, reused := fmt.Sprint("unused/", i), fmt.Sprint("reused/", i)
		claim(unused, owner).Release()
		claim(reused, owner).Release()
		claim(reused, owner)
		require.NoError(t, appendFirst(ctx, s, reused, owner))
		want[unused], want[reused] = persistence.Head{}, persistence.Head{Highest: 1, Fence: owner}
	}

	s = reopen()
	for id, head := range want { //det:ok each id is checked alone
		got, err := s.ReadHead(ctx, id)
		require.NoError(t, err)
		require.Equal(t, head, got, id)
	}
	require.ErrorIs(t, appendFirst(ctx, s, "contested", older), persistence.ErrFenced)
}

// Stamp checks that removing all heads doesn't lower the stamp of s, which must be empty. reopen
// must close the store, and open the same data again.
func Stamp(t *testing.T, s persistence.DurableStore, reopen func() persistence.DurableStore) {
	var c provisional.Claim
	_, err := s.Claim(provisional.With(t.Context(), &c), "unused", owner)
	require.NoError(t, err)
	c.Release()
	stamp, err := reopen().Stamp(t.Context())
	require.NoError(t, err)
	require.Equal(t, owner.Cluster, stamp)
}

func appendFirst(ctx context.Context, s Store, id string, epoch actor.Epoch) error {
	return s.Append(ctx, id, epoch, persistencetest.Events(id, epoch, 1, 1))
}
