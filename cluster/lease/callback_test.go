package lease_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
)

// brokenStore calls fail, if it is set, in place of a write.
type brokenStore struct {
	lease.Store
	fail atomic.Pointer[func()]
}

func (s *brokenStore) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if fail := s.fail.Load(); fail != nil {
		(*fail)()
	}
	return s.Store.Swap(ctx, name, old, next)
}

func TestAStoreOrCallbackThatPanicsHarmsOnlyItsLease(t *testing.T) {
	for want, fail := range map[string]func(){"panicked: broken": func() { panic("broken") }, "Goexit": runtime.Goexit} {
		t.Run(want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				quiet := zerolog.Nop()
				sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
				require.NoError(t, err)
				defer func() { require.NoError(t, sys.Stop(t.Context())) }()
				store := &brokenStore{Store: lease.NewMemory()}
				l, err := lease.New(sys, store, lease.Settings{Name: "l", Owner: "a"})
				require.NoError(t, err)
				_, err = l.Acquire(t.Context(), func(error) { fail() })
				require.NoError(t, err)

				store.fail.Store(&fail)
				time.Sleep(time.Minute) // the renewals fail, and the lease is lost
				_, err = l.Acquire(t.Context(), nil)
				require.ErrorIs(t, err, lease.ErrUnknown)
				require.ErrorContains(t, err, want)

				store.fail.Store(nil)
				_, err = l.Acquire(t.Context(), nil)
				require.NoError(t, err)
			})
		})
	}
}
