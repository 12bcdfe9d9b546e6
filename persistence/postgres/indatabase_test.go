package postgres_test

import (
	"testing"

	"github.com/troupe-go/troupe/internal/testing/indatabase"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestOrdinaryEntitiesShareTheirDataWithDurableStates(t *testing.T) {
	indatabase.Check(t, open(t, pgtest.Database(t), postgres.Config{}))
}
