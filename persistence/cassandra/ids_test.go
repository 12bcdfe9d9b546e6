package cassandra_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/persistence/storekit"
)

func TestIDsAreListedInOrderFromBoundedPartitions(t *testing.T) {
	const capacity, writers = 20, 4
	j, ctx, random := newJournal(t), t.Context(), rand.New(rand.NewPCG(1, 2))
	queries := &queryCount{text: "troupe_ids"}
	stores := []*cassandra.Store{j.open(cassandra.Config{Cluster: queries.install}), j.open(cassandra.Config{})}
	for _, s := range stores {
		s.SetNodeCapacity(capacity)
	}
	word := func(length int) (w string) {
		for range random.IntN(length + 1) {
			w += []string{"a", "b", "é", "/"}[random.IntN(4)]
		}
		return w
	}
	all := []string{"c", "ca", strings.Repeat("c", storekit.IDMax)}
	for len(all) < 600 {
		if id := "c" + word(6); !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	old, owner := actor.Epoch{Count: 1}, actor.Epoch{Count: 2}
	for _, id := range []string{"cab-refused", all[len(all)-1]} { // listed without an event, and listed twice
		_, err := stores[0].Claim(ctx, id, owner)
		require.NoError(t, err)
		require.ErrorIs(t, stores[0].Append(ctx, id, old, persistencetest.Events(id, old, 1, 1)), persistence.ErrFenced)
	}
	var group errgroup.Group
	group.SetLimit(writers)
	for i, id := range all {
		group.Go(func() error { return stores[i%2].Append(ctx, id, owner, persistencetest.Events(id, owner, 1, 1)) })
	}
	require.NoError(t, group.Wait())
	slices.Sort(all)

	sizes, err := j.query("SELECT count(*) AS n FROM @ids GROUP BY node, section").Iter().SliceMap()
	require.NoError(t, err)
	for _, size := range sizes {
		require.LessOrEqual(t, size["n"], int64(capacity+writers))
	}
	require.Greater(t, len(sizes), 60)

	check := func(prefix, after string, limit int) {
		want := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return id <= after || !strings.HasPrefix(id, prefix) })
		queries.Store(0)
		got, err := stores[0].IDs(ctx, prefix, after, limit)
		require.NoError(t, err)
		what := fmt.Sprintf("prefix %q, after %q, limit %d", prefix, after, limit)
		require.Equal(t, strings.Join(want[:min(limit, len(want))], " "), strings.Join(got, " "), what)
		const maxDepth = 8
		require.LessOrEqual(t, queries.Load(), int64(2*(2*maxDepth+limit)), what)
	}
	check("", "", 5000)
	check("", "", 0)
	check("c\xc3", "", 7)
	check("", strings.Repeat("c", 70_000), 3)
	check("d", "", 3)
	for range 40 {
		check(strings.TrimPrefix("c"+word(2), word(1)), "c"+word(5), 1+random.IntN(18))
	}
}

func TestTheStorePassesTheRepairerSuite(t *testing.T) {
	needServer(t)
	persistencetest.Repairer(t, func(t testing.TB) repair.Store { return newJournal(t).open(cassandra.Config{Repair: true}) })
}

func TestACopyToCassandraAndBackIsSound(t *testing.T) {
	ctx, owner := t.Context(), actor.Epoch{Cluster: 3, Count: 1}
	from, through, back := persistence.NewMemory(), newJournal(t).open(cassandra.Config{Repair: true}), persistence.NewMemory()
	ids := []string{"cart/1", "cart/2", "cart/3"}
	for i, id := range ids {
		require.NoError(t, from.Append(ctx, id, owner, persistencetest.Events(id, owner, 1, 6)))
		require.NoError(t, from.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: 6, Epoch: owner, Name: "cart", Payload: []byte(id)}))
		require.NoError(t, from.DeleteTo(ctx, id, owner, uint64(3*i)))
	}
	for _, step := range [][2]repair.Store{{from, through}, {through, back}} {
		copied, err := repair.Copy(ctx, step[0], step[1], "", true)
		require.NoError(t, err)
		require.Equal(t, repair.Copied{IDs: 3, Events: 9, Snapshots: 3}, copied)
	}
	for problem, err := range repair.Verify(ctx, through, repair.Types{}, "") {
		t.Errorf("%+v, %v", problem, err)
	}
	for i, id := range ids {
		head, err := back.ReadHead(ctx, id)
		require.NoError(t, err)
		require.Equal(t, persistence.Head{Highest: 6, DeletedTo: uint64(3 * i), Fence: owner}, head)
	}
}

func TestOneCallSkipsALimitedNumberOfDeletedIDs(t *testing.T) {
	s, ctx := newJournal(t).open(cassandra.Config{}), t.Context()
	for i := range 30 {
		id := fmt.Sprintf("saga-trip/%02d", i)
		require.NoError(t, s.Append(ctx, id, actor.Epoch{}, persistencetest.Events(id, actor.Epoch{}, 1, 2)))
		if i != 29 {
			require.NoError(t, s.DeleteTo(ctx, id, actor.Epoch{}, 1))
		}
	}
	ids, err := s.IDs(sagalist.SkipDeleted(ctx), "saga-trip/", "", 2)
	require.NoError(t, err)
	require.Equal(t, []string{"saga-trip/20", "saga-trip/21"}, ids, "ten batches of two were skipped")
	ids, err = s.IDs(sagalist.SkipDeleted(ctx), "saga-trip/", ids[1], 2)
	require.NoError(t, err)
	require.Equal(t, []string{"saga-trip/29"}, ids)
}
