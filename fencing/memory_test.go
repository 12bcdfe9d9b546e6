package fencing_test

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

func epoch(n uint64) actor.Epoch { return actor.Epoch{Cluster: 1 << 60, Node: 3, Count: n} }

func TestOldEpochsAreRefused(t *testing.T) {
	ctx := context.Background()
	sys := testkit.New(t, actor.Config{})
	events := testkit.NewProbe(t, sys)
	require.NoError(t, actor.Subscribe[fencing.Refused](sys, events.PID()))
	m := fencing.Memory{System: sys}
	for _, c := range []struct {
		name   string
		epoch  uint64
		newest uint64 // the epoch that the refusal names; 0 if the call is admitted
	}{
		{"a", 2, 0}, {"a", 2, 0}, {"a", 1, 2}, {"b", 1, 0}, {"a", 5, 0}, {"a", 4, 5}, {"a", 5, 0}, {"b", 1, 0},
	} {
		called := false
		err := m.Do(ctx, c.name, epoch(c.epoch), func() error { called = true; return nil })
		require.Equal(t, c.newest == 0, called)
		if c.newest == 0 {
			require.NoError(t, err)
			continue
		}
		want := fencing.Refused{Name: c.name, Epoch: epoch(c.epoch), Newest: epoch(c.newest)}
		require.Equal(t, want, err)
		require.ErrorIs(t, err, persistence.ErrFenced)
		require.Equal(t, want, testkit.ExpectAs[fencing.Refused](events))
	}
	require.EqualValues(t, 2, m.Refusals())
	require.EqualValues(t, 2, component.Fenced(sys).Load())
}

func TestErrorsAndPanicsEndACall(t *testing.T) {
	var m fencing.Memory
	ctx, enough := context.Background(), errors.New("enough")
	require.Equal(t, enough, m.Do(ctx, "a", epoch(1), func() error { return enough }))
	require.Panics(t, func() { _ = m.Do(ctx, "a", epoch(1), func() error { panic(enough) }) })
	require.NoError(t, m.Claim(ctx, "a", epoch(2)))
}

func TestANewerCallWaitsForOlderOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m fencing.Memory
		ctx := context.Background()
		call := func(n uint64, d time.Duration) <-chan error {
			ended := make(chan error, 1)
			go func() { ended <- m.Do(ctx, "a", epoch(n), func() error { time.Sleep(d); return nil }) }()
			synctest.Wait()
			return ended
		}
		start := time.Now()
		long, short := call(1, time.Minute), call(1, time.Second)

		impatient, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		require.ErrorIs(t, m.Claim(impatient, "a", epoch(2)), context.DeadlineExceeded)
		require.ErrorIs(t, <-call(1, 0), persistence.ErrFenced, "a call that gave up waiting has shut out the older ones")
		require.NoError(t, <-short)

		second, third := call(2, 0), call(3, 0)
		require.Empty(t, third)
		require.NoError(t, <-long)
		require.ErrorIs(t, <-second, persistence.ErrFenced, "a newer epoch arrived while it was waiting")
		require.NoError(t, <-third)
		require.Equal(t, time.Minute, time.Since(start))
	})
}

// TestOwnersNeverOverlap makes calls under many epochs, in an order that depends on the seed.
func TestOwnersNeverOverlap(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var m fencing.Memory
			var order []actor.Epoch // epochs of the calls in the order of their start, which is never simultaneous
			running := map[actor.Epoch]int{}
			turn := make(chan struct{}, 1)
			for range 30 {
				e, begin, d := epoch(random.Uint64N(6)), time.Duration(random.IntN(50)), time.Duration(random.IntN(20))
				go func() {
					time.Sleep(begin)
					err := m.Do(context.Background(), "a", e, func() error {
						turn <- struct{}{}
						order = append(order, e)
						running[e]++
						if len(running) != 1 {
							t.Errorf("seed %d: calls of different owners run: %v", seed, running)
						}
						<-turn
						time.Sleep(d)
						turn <- struct{}{}
						running[e]--
						if running[e] == 0 {
							delete(running, e)
						}
						<-turn
						return nil
					})
					if err != nil && !errors.Is(err, persistence.ErrFenced) {
						t.Errorf("seed %d: %v", seed, err)
					}
				}()
			}
			time.Sleep(time.Second)
			synctest.Wait()
			if !slices.IsSortedFunc(order, actor.Epoch.Compare) {
				t.Errorf("seed %d: order %v", seed, order)
			}
		})
	}
}

func TestNamesHaveALimit(t *testing.T) {
	m, ctx := fencing.Memory{NamesMax: 2}, context.Background()
	require.NoError(t, m.Claim(ctx, "a", epoch(5)))
	require.NoError(t, m.Claim(ctx, "b", epoch(5)))
	require.ErrorIs(t, m.Claim(ctx, "c", epoch(5)), fencing.ErrFull)
	require.NoError(t, m.Claim(ctx, "a", epoch(5)))
	m.Forget("a")
	require.NoError(t, m.Claim(ctx, "c", epoch(5)))
	m.Forget("c")
	require.NoError(t, m.Claim(ctx, "a", epoch(1)), "a forgotten name accepts every epoch")
}

func TestTokensSortLikeEpochs(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	number := func() uint64 { return random.Uint64() >> random.IntN(64) & ^uint64(1<<random.IntN(64)) }
	for range 10_000 {
		a := actor.Epoch{Cluster: number(), Node: number(), Count: number()}
		b := actor.Epoch{Cluster: cmp.Or(a.Cluster*random.Uint64N(2), number()), Node: a.Node, Count: number()}
		require.Len(t, fencing.Token(a), 48)
		require.Equal(t, a.Compare(b), strings.Compare(fencing.Token(a), fencing.Token(b)), "%v and %v", a, b)
	}
}
