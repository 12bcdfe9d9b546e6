package lease_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/testkit"
)

type inspectedStore struct {
	lease.Store
	warning     atomic.Value
	inspections atomic.Int32
}

func (s *inspectedStore) Inspect(context.Context) (string, error) {
	s.inspections.Add(1)
	return s.warning.Load().(string), nil
}

func TestTheHolderReportsTheWarningOfItsStoreWhileItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &inspectedStore{Store: lease.NewMemory()}
		store.warning.Store("compact it")
		l, err := lease.New(testkit.New(t), lease.Watched(store), lease.Settings{Name: "l", Owner: "a"})
		require.NoError(t, err)
		_, err = l.Acquire(t.Context(), nil)
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.Equal(t, "compact it", l.State().StoreWarning)

		store.warning.Store("")
		time.Sleep(40 * time.Second)
		require.Empty(t, l.State().StoreWarning)
		time.Sleep(5 * time.Minute)
		require.EqualValues(t, 3, store.inspections.Load())
	})
}
