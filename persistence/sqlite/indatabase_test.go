package sqlite_test

import (
	"testing"

	"github.com/troupe-go/troupe/internal/testing/indatabase"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestOrdinaryEntitiesShareTheirDataWithDurableStates(t *testing.T) {
	indatabase.Check(t, open(t, file(t), sqlite.Config{}))
}
