package repair_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

// withPositions returns a store in which a/1 and b/1 have positions of records without events.
func withPositions(t *testing.T) *persistence.Memory {
	s := filled(t)
	for _, id := range []string{"a/1", "b/1"} {
		events := []persistence.Event{{Seq: 1, Name: journals.HandledName}}
		require.NoError(t, s.Append(t.Context(), journals.PositionsID(id), actor.Epoch{}, events))
	}
	return s
}

func hasPositions(t *testing.T, s *persistence.Memory, id string) bool {
	highest, err := s.HighestSeq(t.Context(), journals.PositionsID(id))
	require.NoError(t, err)
	return highest > 0
}

func TestACopyHasTheFeedPositionsOfItsIDs(t *testing.T) {
	to := persistence.NewMemory()
	_, err := repair.Copy(t.Context(), withPositions(t), to, "a/", true)
	require.NoError(t, err)
	require.True(t, hasPositions(t, to, "a/1"))
	require.False(t, hasPositions(t, to, "b/1"))
}

func TestACopyOfAWholeTypeHasTheHistoriesOfItsFeeds(t *testing.T) {
	const ofA, ofB = journals.FeedsPrefix + "a/1f", journals.FeedsPrefix + "b/1f"
	from := filled(t)
	for _, id := range []string{ofA, ofB} {
		require.NoError(t, from.Append(t.Context(), id, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: journals.HandledName}}))
	}
	for prefix, want := range map[string][]string{"": {ofA, ofB}, "a/": {ofA}, "a/1": nil} {
		to := persistence.NewMemory()
		_, err := repair.Copy(t.Context(), from, to, prefix, true)
		require.NoError(t, err)
		got, err := to.IDs(t.Context(), journals.FeedsPrefix, "", 10)
		require.NoError(t, err)
		require.ElementsMatch(t, want, got, "prefix %q", prefix)
	}
}

func TestTruncateDeletesTheFeedPositionsOfItsID(t *testing.T) {
	s := withPositions(t)
	for _, apply := range []bool{false, true} {
		_, err := repair.Truncate(t.Context(), s, "a/1", 5, apply)
		require.NoError(t, err)
		require.Equal(t, !apply, hasPositions(t, s, "a/1"))
	}
	require.True(t, hasPositions(t, s, "b/1"))
}

func TestTheTagsOfDeletedEventsFollowTheirID(t *testing.T) {
	s, to, tagsID := withPositions(t), persistence.NewMemory(), journals.TagsID("a/1")
	require.NoError(t, s.Append(t.Context(), tagsID, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: journals.HandledName}}))
	hasTags := func(s *persistence.Memory) bool {
		highest, err := s.HighestSeq(t.Context(), tagsID)
		require.NoError(t, err)
		return highest > 0
	}
	_, err := repair.Copy(t.Context(), s, to, "a/", true)
	require.NoError(t, err)
	require.True(t, hasTags(to))
	for _, after := range []uint64{5, 0} {
		_, err := repair.Truncate(t.Context(), s, "a/1", after, true)
		require.NoError(t, err)
		require.Equal(t, after > 0, hasTags(s))
	}
}
