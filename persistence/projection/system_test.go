package projection_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

func TestAProjectionOfAllEventsOmitsSystemEvents(t *testing.T) {
	s := newShop(t)
	require.NoError(t, s.journal.Append(t.Context(), "component/1", actor.Epoch{}, []persistence.Event{
		{Seq: 1, Name: "troupe.sharding.EntitiesStarted.v1"},
		{Seq: 2, Name: "troupe.sharding.EntitiesStopped.v1"},
		{Seq: 3, Name: "troupe.sharding.EntitiesRunning.v1"},
		{Seq: 4, Name: "troupe.saga.Event.v1"},
		{Seq: 5, Name: "troupe.delivery.Change.v1"},
		{Seq: 6, Name: journals.HandledName},
		{Seq: 7, Name: persistence.DeletedName, Tags: []string{"troupe.system"}},
	}))
	s.sell(t, "pen/1", 1, 1)
	p := s.start(t, func(cfg *projection.Config) { cfg.Filter = persistence.Filter{} })
	require.Zero(t, waitFor(t, p, "pen/1", 1).Skipped)
	require.Equal(t, []string{"pen/1:1"}, s.got())
}

func TestAFilterThatNamesTheirKindSelectsSystemEvents(t *testing.T) {
	s := newShop(t)
	name, payload, err := s.sys.Registry().Encode(s.sys.Scope(), nil, Sold{1})
	require.NoError(t, err)
	event := persistence.Event{Seq: 1, Name: name, Payload: payload, Tags: []string{"troupe.system"}}
	require.NoError(t, s.journal.Append(t.Context(), "component/1", actor.Epoch{}, []persistence.Event{event}))
	p := s.start(t, func(cfg *projection.Config) { cfg.Filter = persistence.Filter{Kind: "component"} })
	waitFor(t, p, "component/1", 1)
	require.Equal(t, []string{"component/1:1"}, s.got())
}
