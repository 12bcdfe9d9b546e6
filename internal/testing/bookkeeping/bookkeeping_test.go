package bookkeeping_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/testing/bookkeeping"
	"github.com/troupe-go/troupe/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEntitiesRecoverWhatThisVersionStores(t *testing.T) {
	store := persistence.NewMemory()
	bookkeeping.Write(t, store)
	bookkeeping.Check(t, store)
	bookkeeping.WriteOrigins(t, store)
	bookkeeping.CheckOrigins(t, store)
}
