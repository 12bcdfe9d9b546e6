package lease_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestTheMemoryStorePassesTheConformanceSuite(t *testing.T) {
	leasetest.RunVirtual(t, func(*testing.T) lease.Store { return lease.NewMemory() })
	one := lease.NewMemory()
	leasetest.Shared(t, one, one)
}

func TestTheFileStorePassesTheConformanceSuiteAndRemovesOldVersions(t *testing.T) {
	open := func(t *testing.T, dir string) lease.Store {
		s, err := lease.NewFiles(dir)
		require.NoError(t, err)
		return s
	}
	leasetest.Run(t, func(t *testing.T) lease.Store { return open(t, t.TempDir()) })
	dir := filepath.Join(t.TempDir(), "made", "for", "it")
	leasetest.Shared(t, open(t, dir), open(t, dir))
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.LessOrEqual(t, len(entries), 4, "old versions are removed: %v", entries)
}

func TestFilesKeepAVersionThatIsReplacedDuringItsSwap(t *testing.T) {
	dir := t.TempDir()
	s, err := lease.NewFiles(dir)
	require.NoError(t, err)
	held := lease.Record{Version: 1, Owner: "a"}
	require.NoError(t, s.Swap(t.Context(), "x", lease.Record{}, held))
	// The swap finds this file as if another process had written it right after version 2.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "x.v00000000000000000003"), nil, 0o600))
	require.ErrorIs(t, s.Swap(t.Context(), "x", held, lease.Record{Version: 2}), lease.ErrChanged)
	require.FileExists(t, filepath.Join(dir, "x.v00000000000000000002"), "the other process checks for it")
}

func TestFilesRefuseDamagedRecords(t *testing.T) {
	dir := t.TempDir()
	s, err := lease.NewFiles(dir)
	require.NoError(t, err)
	ctx := context.Background()
	require.NoError(t, s.Swap(ctx, "x", lease.Record{}, lease.Record{Version: 1, Owner: "a"}))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "x.v00000000000000000001"), []byte("{"), 0o600))
	_, err = s.Get(ctx, "x")
	require.ErrorContains(t, err, "is damaged: remove it when nobody uses the lease x")
	_, err = s.Get(ctx, "../x")
	require.ErrorContains(t, err, "letters, digits")
	require.ErrorContains(t, s.Swap(ctx, "x", lease.Record{}, lease.Record{Version: 5}), "version 5 after 0")
	_, err = lease.NewFiles(filepath.Join(dir, "x.v00000000000000000001"))
	require.ErrorContains(t, err, "lease files")
}

// inBubble runs a test with two owners in virtual time.
func inBubble(t *testing.T, ttl time.Duration, run func(t *testing.T, store *leasetest.Faulty, a, b *lease.Lease)) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem("lease", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		shared := lease.NewMemory()
		faulty := leasetest.NewFaulty(shared)
		a, err := lease.New(sys, faulty, lease.Settings{Name: "x", Owner: "a", TTL: ttl})
		require.NoError(t, err)
		b, err := lease.New(sys, shared, lease.Settings{Name: "x", Owner: "b", TTL: ttl})
		require.NoError(t, err)
		run(t, faulty, a, b)
	})
}

func TestTheStoreSetsTheTTL(t *testing.T) {
	sys := testkit.New(t)
	store := lease.WithTTL(lease.NewMemory(), 10*time.Second)
	l, err := lease.New(sys, store, lease.Settings{Name: "x", Owner: "a"})
	require.NoError(t, err)
	require.Equal(t, 10*time.Second, l.TTL)
	require.Equal(t, time.Second, l.RenewEvery)
	l, err = lease.New(sys, store, lease.Settings{Name: "x", Owner: "a", TTL: time.Minute})
	require.NoError(t, err)
	require.Equal(t, time.Minute, l.TTL)
	_, err = lease.New(sys, lease.WithTTL(nil, time.Second), lease.Settings{Name: "x", Owner: "a"})
	require.ErrorContains(t, err, "no store")
}

// The second owner wants the lease when the first has been dead for a while.
func TestAWatchedLeaseIsFreeAtOnce(t *testing.T) {
	for title, c := range map[string]struct {
		watched bool
		wait    time.Duration
	}{"watched": {true, 0}, "not watched": {false, 10 * time.Second}} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shared := lease.NewMemory()
				dying, store := leasetest.NewFaulty(shared), lease.WithTTL(shared, 10*time.Second)
				if c.watched {
					store = lease.Watched(store)
				}
				sys := testkit.New(t)
				a, err := lease.New(sys, dying, lease.Settings{Name: "x", Owner: "a", TTL: 10 * time.Second})
				require.NoError(t, err)
				b, err := lease.New(sys, store, lease.Settings{Name: "x", Owner: "b"})
				require.NoError(t, err)
				_, err = a.Acquire(t.Context(), nil)
				require.NoError(t, err)
				<-time.After(time.Minute + time.Second/2) // between two renewals
				_, err = b.Acquire(t.Context(), nil)
				require.ErrorIs(t, err, lease.ErrHeld, "a lives")
				<-time.After(time.Second)
				dying.Refuse(errors.New("it is dead"))
				<-time.After(12 * time.Second)
				wanted := time.Now()
				for err = lease.ErrHeld; errors.Is(err, lease.ErrHeld); {
					if _, err = b.Acquire(t.Context(), nil); err != nil {
						<-time.After(time.Second)
					}
				}
				require.NoError(t, err)
				require.Equal(t, c.wait, time.Since(wanted))
			})
		})
	}
}

func TestASilentHolderIsReplacedAfterTheTTL(t *testing.T) {
	inBubble(t, 30*time.Second, func(t *testing.T, store *leasetest.Faulty, a, b *lease.Lease) {
		ctx := context.Background()
		lost := make(chan error, 1)
		_, err := a.Acquire(ctx, func(err error) { lost <- err })
		require.NoError(t, err)
		<-time.After(time.Hour)
		_, ok := a.Check()
		require.True(t, ok)
		store.Hang(true)
		hung := time.Now()
		_, err = b.Acquire(ctx, nil)
		require.ErrorIs(t, err, lease.ErrHeld)
		require.ErrorContains(t, <-lost, "could not be renewed")
		require.Less(t, time.Since(hung), 27*time.Second+time.Millisecond)
		<-time.After(29*time.Second - time.Since(hung))
		_, err = b.Acquire(ctx, nil)
		require.ErrorIs(t, err, lease.ErrHeld, "b has watched for 29 s")
		<-time.After(1100 * time.Millisecond)
		_, err = b.Acquire(ctx, nil)
		require.NoError(t, err)
		begin := time.Now()
		_, err = a.Acquire(ctx, nil)
		require.ErrorIs(t, err, lease.ErrUnknown)
		require.ErrorContains(t, err, "no answer of the store within 5s")
		require.Equal(t, 5*time.Second, time.Since(begin))
		store.Hang(false)
	})
}

func TestAHolderThatRenewsKeepsTheLease(t *testing.T) {
	inBubble(t, 30*time.Second, func(t *testing.T, _ *leasetest.Faulty, a, b *lease.Lease) {
		_, err := a.Acquire(t.Context(), nil)
		require.NoError(t, err)
		for range 5 {
			_, err = b.Acquire(t.Context(), nil)
			require.ErrorIs(t, err, lease.ErrHeld)
			<-time.After(time.Minute)
		}
	})
}

// gated is a store whose swaps wait for gate, unless gate is nil.
type gated struct {
	lease.Store
	gate chan struct{}
}

func (g *gated) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if g.gate != nil {
		<-g.gate
	}
	return g.Store.Swap(ctx, name, old, next)
}

func TestAHoldCountsFromTheRequestAndNotFromTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &gated{lease.NewMemory(), make(chan struct{})}
		store := leasetest.NewFaulty(slow)
		l, err := lease.New(testkit.New(t), store, lease.Settings{Name: "x", Owner: "a", TTL: 30 * time.Second})
		require.NoError(t, err)
		asked, lost := time.Now(), make(chan error, 1)
		time.AfterFunc(4*time.Second, func() { close(slow.gate) })
		_, err = l.Acquire(t.Context(), func(err error) { lost <- err })
		require.NoError(t, err)
		require.Equal(t, 4*time.Second, time.Since(asked))
		store.Refuse(errors.New("no route"))
		require.ErrorIs(t, <-lost, lease.ErrLost)
		require.Equal(t, 27*time.Second, time.Since(asked), "a tenth of the TTL is left for clocks that differ")
	})
}

func TestARenewalThatIsAnsweredTooLateStartsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := testkit.NewClock()
		sys := testkit.New(t, actor.Config{Clock: clock})
		store := &gated{Store: lease.NewMemory()}
		l, err := lease.New(sys, store, lease.Settings{Name: "x", Owner: "a", TTL: 30 * time.Second, Timeout: time.Hour})
		require.NoError(t, err)
		synctest.Wait()
		before, lost := clock.Pending(), make(chan error, 1)
		_, err = l.Acquire(t.Context(), func(err error) { lost <- err })
		require.NoError(t, err)
		store.gate = make(chan struct{})
		clock.Advance(3 * time.Second) // it asks for the renewal
		synctest.Wait()
		clock.Advance(24 * time.Second)
		require.ErrorIs(t, <-lost, lease.ErrLost)
		close(store.gate)
		synctest.Wait()
		_, held := l.Check()
		require.False(t, held)
		require.Equal(t, before, clock.Pending(), "no timers are left")
	})
}

func TestALeaseSurvivesLostAnswersOfTheStore(t *testing.T) {
	inBubble(t, 30*time.Second, func(t *testing.T, store *leasetest.Faulty, a, b *lease.Lease) {
		ctx := context.Background()
		store.Doubt(errors.New("connection reset"))
		_, err := a.Acquire(ctx, nil)
		require.ErrorIs(t, err, lease.ErrUnknown)
		_, ok := a.Check()
		require.False(t, ok)
		store.Doubt(nil)
		_, err = b.Acquire(ctx, nil)
		require.ErrorIs(t, err, lease.ErrHeld, "the store has it")
		require.NoError(t, a.Release(ctx), "what it may have got is given back")
		_, err = b.Acquire(ctx, nil)
		require.NoError(t, err)
		require.NoError(t, b.Release(ctx))

		lost := make(chan error, 1)
		token, err := a.Acquire(ctx, func(err error) { lost <- err })
		require.NoError(t, err)
		store.Doubt(errors.New("connection reset"))
		<-time.After(10 * time.Second) // renewals succeed, but their answers are lost
		store.Doubt(nil)
		<-time.After(time.Hour)
		got, ok := a.Check()
		require.True(t, ok, "it finds its own renewal and goes on")
		require.Equal(t, token, got)
		require.Empty(t, lost)
	})
}

func TestALeaseThatWasTakenIsLost(t *testing.T) {
	inBubble(t, 30*time.Second, func(t *testing.T, store *leasetest.Faulty, a, b *lease.Lease) {
		ctx := context.Background()
		lost := make(chan error, 1)
		_, err := a.Acquire(ctx, func(err error) { lost <- err })
		require.NoError(t, err)
		now, err := store.Get(ctx, "x")
		require.NoError(t, err)
		next := now
		next.Version++
		next.Owner = "an operator"
		require.NoError(t, store.Swap(ctx, "x", now, next))
		require.ErrorContains(t, <-lost, "an operator has it now")
		_, ok := a.Check()
		require.False(t, ok)
	})
}

func TestNewRejectsInvalidSettingsAndAMissingStore(t *testing.T) {
	for want, s := range map[string]lease.Settings{
		"letters, digits":     {Name: "a b", Owner: "o"},
		"want 1 to 300 bytes": {Name: "a"},
		"want positive times": {Name: "a", Owner: "o", TTL: -1},
		"a third of the TTL":  {Name: "a", Owner: "o", TTL: 3 * time.Second, RenewEvery: 2 * time.Second},
		"no dot first":        {Name: ".a", Owner: "o"},
		"no store: pass one,": {Name: "a", Owner: "o"},
	} {
		_, err := lease.New(nil, nil, s)
		require.ErrorContains(t, err, want, fmt.Sprint(s))
	}
}

// An owner with a short TTL can take over the lease of an owner with a long TTL only after the long TTL
// has passed.
func TestTheTTLOfTheHolderCounts(t *testing.T) {
	inBubble(t, 10*time.Second, func(t *testing.T, store *leasetest.Faulty, _, b *lease.Lease) {
		ctx := context.Background()
		require.NoError(t, store.Swap(ctx, "x", lease.Record{}, lease.Record{Version: 1, Owner: "c", Token: 1, TTL: time.Minute}))
		for range 6 { // at 0 s to 50 s
			_, err := b.Acquire(ctx, nil)
			require.ErrorIs(t, err, lease.ErrHeld)
			time.Sleep(10 * time.Second)
		}
		_, err := b.Acquire(ctx, nil)
		require.NoError(t, err)
	})
}

// slowStore takes a second for each change.
type slowStore struct{ lease.Store }

func (s slowStore) Swap(ctx context.Context, name string, old, next lease.Record) error {
	time.Sleep(time.Second)
	return s.Store.Swap(ctx, name, old, next)
}

func TestAReleaseDuringAnAcquireLeavesTheLeaseUnheld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		l, err := lease.New(sys, slowStore{lease.NewMemory()}, lease.Settings{Name: "x", Owner: "a"})
		require.NoError(t, err)
		acquired := make(chan error, 1)
		go func() {
			_, err := l.Acquire(context.Background(), nil)
			acquired <- err
		}()
		time.Sleep(time.Second / 2)
		require.NoError(t, l.Release(context.Background()))
		require.NoError(t, <-acquired)
		_, held := l.Check()
		require.False(t, held, "others may have it by now")
	})
}
