package postgres_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// A program that only reads entities still tries to record their fields. Its node must become ready anyway.
func TestARefusedRecordOfFieldsLeavesTheStoreHealthy(t *testing.T) {
	t.Parallel()
	open := func(url string) *postgres.Store {
		s, err := postgres.Open(t.Context(), url, postgres.Config{Timeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	url := pgtest.Database(t)
	open(url)
	role, restricted := newRole(t, url)
	query(t, url, "GRANT USAGE ON SCHEMA troupe TO "+role+"; GRANT SELECT ON ALL TABLES IN SCHEMA troupe TO "+role)
	s, first := open(restricted), []persistence.Event{{Seq: 1, Name: journals.HandledName}}

	require.ErrorContains(t, s.Append(t.Context(), journals.FieldsPrefix+"cart", actor.Epoch{}, first), "permission denied")
	require.NoError(t, s.Err())

	require.ErrorContains(t, s.Append(t.Context(), "cart/ada", actor.Epoch{}, first), "permission denied")
	require.ErrorContains(t, s.Err(), "permission denied")
}
