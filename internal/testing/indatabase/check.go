package indatabase

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/persistence"
)

// Check runs several releases of a program on store, which must be empty. They keep the same entities as events,
// as durable states and with troupe.InDatabase.
func Check(t *testing.T, store persistence.Store) {
	s := newShop(t, store)
	s.run(eventSourced)
	s.edit("events", edit{Add: "tea"})
	s.run(durable)
	s.edit("ada", edit{Add: "tea", Key: "first"})
	s.edit("bert", edit{Add: "secret", Key: "first", Tag: "vip"})

	s.run(saved)
	_, err := s.ask("events", edit{Add: "milk"})
	require.ErrorContains(t, err, "give the entity type another name")
	require.Len(t, s.stored("events"), 1)

	require.Empty(t, s.edit("mistyped", edit{}))
	if heads, ok := store.(persistence.Repairer); ok {
		head, err := heads.ReadHead(t.Context(), "basket/mistyped")
		require.NoError(t, err)
		require.Zero(t, head)
	}

	var many []string
	for i := range 40 {
		many = append(many, strconv.Itoa(i))
		s.edit("ada", edit{Add: many[i]})
		s.edit("new", edit{Add: many[i]})
	}
	s.await("the outdated states are deleted", func() bool { return len(s.stored("ada")) <= 18 && len(s.stored("new")) <= 16 })

	s.edit("bert", edit{Delete: true})
	require.False(t, s.mentions("bert", "secret"))
	require.Equal(t, persistence.DeletedName, s.stored("bert")[0].Name)
	require.Equal(t, []string{"vip"}, s.stored("bert")[0].Tags)
	s.edit("carl", edit{Add: "secret"})
	s.edit("carl", edit{Delete: true, Add: "milk"})
	require.False(t, s.mentions("carl", "secret"))
	s.checkStaleWriters()

	s.run(durable)
	for _, id := range []string{"ada", "bert"} {
		_, err = s.ask(id, edit{Add: "again", Key: "first"})
		require.ErrorIs(t, err, persistence.ErrRepeated, id)
	}
	for _, r := range []release{durable, saved} {
		s.run(r)
		require.Equal(t, append([]string{"tea"}, many...), s.edit("ada", edit{}))
		require.Empty(t, s.edit("bert", edit{}))
		require.Equal(t, []string{"milk"}, s.edit("carl", edit{}))
		require.Equal(t, many, s.edit("new", edit{}))
	}
}

// mentions reports whether the journal has text in any event of an entity.
func (s *shop) mentions(id, text string) bool {
	return slices.ContainsFunc(s.stored(id), func(e persistence.Event) bool { return bytes.Contains(e.Payload, []byte(text)) })
}

// checkStaleWriters calls the store as hosts do that haven't noticed a deletion or a new owner.
func (s *shop) checkStaleWriters() {
	t, ctx, store := s.t, s.t.Context(), warm.Reveal(s.baskets.Config().Save)
	former := warm.Key{Type: "basket", ID: "dora", Epoch: s.stored("new")[0].Epoch}
	state, err := warm.Encode(s.sys, warm.Of(&basket{[]string{"secret"}}))
	require.NoError(t, err)
	version, err := store.Save(ctx, s.sys, former, warm.Write{State: state})
	require.NoError(t, err)
	refuses := func(want error, versions ...string) {
		for _, v := range versions {
			for _, w := range []warm.Write{{State: state, Replaces: v}, {Replaces: v, Erases: true}} {
				_, err := store.Save(ctx, s.sys, former, w)
				require.ErrorIs(t, err, want, v)
			}
		}
	}
	refuses(warm.ErrConflict, "", "1") // a store of the program's own may have issued the latter
	deleted, err := store.Save(ctx, s.sys, former, warm.Write{Replaces: version, Erases: true})
	require.NoError(t, err)
	refuses(warm.ErrConflict, "", version)

	next := former
	next.Epoch.Cluster++
	found, current, err := store.Load(ctx, s.sys, next)
	require.NoError(t, err)
	require.Nil(t, found)
	require.Equal(t, deleted, current)
	state, err = warm.Encode(s.sys, warm.Of(&basket{[]string{"tea"}}))
	require.NoError(t, err)
	current, err = store.Save(ctx, s.sys, next, warm.Write{State: state, Replaces: current})
	require.NoError(t, err)
	refuses(warm.ErrFenced, "", version, deleted, current)
	require.False(t, s.mentions("dora", "secret"))
	s.created = int64(next.Epoch.Cluster)
}
