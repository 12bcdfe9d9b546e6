package postgres_test

import (
	"testing"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
)

func TestPostgresPassesTheDDataStoreSuite(t *testing.T) {
	t.Parallel()
	db := openView(t)
	ddatatest.Store(t, func(*testing.T) ddata.Store { return &ddata.SQL{DB: db} })
}
