package sharding_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

// scripted is a counter whose hooks a test replaces. Both may be nil.
type scripted struct {
	*counter
	start   func(*actor.Context) error
	receive func(ctx *actor.Context, msg command, next func())
}

func (s scripted) PreStart(ctx *actor.Context) error {
	if s.start != nil {
		if err := s.start(ctx); err != nil {
			return err
		}
	}
	return s.counter.PreStart(ctx)
}

func (s scripted) Receive(ctx *actor.Context, msg command) {
	next := func() { s.counter.Receive(ctx, msg) }
	if s.receive == nil {
		next()
	} else {
		s.receive(ctx, msg, next)
	}
}

// script returns a change of the config that applies edit to each new entity, and then the other changes.
func script(edit func(*scripted), changes ...func(*sharding.Config[command])) func(*sharding.Config[command]) {
	return func(c *sharding.Config[command]) {
		plain := c.New
		c.New = func(e *sharding.Entity) actor.Receiver[command] {
			s := scripted{counter: plain(e).(*counter)}
			edit(&s)
			return s
		}
		for _, change := range changes {
			change(c)
		}
	}
}

// work calls then after d, by way of actor.Go.
func work(ctx *actor.Context, d time.Duration, then func()) {
	actor.Go(ctx, func(c context.Context) (any, error) {
		select {
		case <-time.After(d):
		case <-c.Done():
		}
		return nil, nil
	}, func(any, error) { then() })
}

func (w *world) received(id string) []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.got[id])
}

func (w *world) running() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.alive)
}

// pair starts two nodes, and waits until they share the shards.
func (w *world) pair(change func(*sharding.Config[command])) (a, b *node) {
	a, b = w.start("a:1", change), w.start("b:1", change)
	w.AwaitUp(20 * time.Second)
	w.Until("both nodes host shards", time.Minute, func() bool {
		for _, id := range ids(40) {
			a.mustRead(id)
		}
		return len(b.sh.Shards()) == a.sh.Config().Shards/2
	})
	w.pass(time.Second)
	return a, b
}

func TestAnOrderlyEndLosesNoAcceptedWork(t *testing.T) {
	adds := func(handle func(ctx *actor.Context, next func())) func(*actor.Context, command, func()) {
		return func(ctx *actor.Context, msg command, next func()) {
			if _, ok := msg.(add); ok {
				handle(ctx, next)
			} else {
				next()
			}
		}
	}
	styles := map[string]func(*scripted){
		"actor.Go": func(s *scripted) {
			s.receive = adds(func(ctx *actor.Context, next func()) { work(ctx, time.Second, next) })
		},
		"a stash until its state is loaded": func(s *scripted) {
			loaded := false
			s.receive = adds(func(ctx *actor.Context, next func()) {
				if loaded {
					next()
					return
				}
				_ = ctx.Stash()
				work(ctx, time.Second, func() { loaded = true; ctx.UnstashAll() })
			})
		},
		"a stash that only the next incarnation empties": func(s *scripted) {
			born := time.Now()
			s.receive = adds(func(ctx *actor.Context, next func()) {
				if time.Since(born) < time.Second/2 {
					next()
				} else {
					_ = ctx.Stash()
				}
			})
		},
	}
	for style, edit := range styles {
		for _, end := range []string{"hand-off", "passivation"} {
			t.Run(style+"/"+end, func(t *testing.T) {
				inBubble(t, func(t *testing.T, w *world) {
					a, b := w.pair(script(edit))
					ending := slices.DeleteFunc(ids(40), func(id string) bool { return a.sh.Locate(id).Node != b.Self() })
					require.NotEmpty(t, ending)
					for _, id := range ending {
						a.sh.Ref(id).Tell(add{N: 1})
						if end == "passivation" {
							a.sh.Ref(id).Tell(goAway{})
						}
					}
					w.pass(100 * time.Millisecond)
					if end == "hand-off" {
						w.Stop(b.Cluster)
					}
					w.pass(5 * time.Second)
					for _, id := range ending {
						require.Equal(t, []int{1}, w.received(id), id)
					}
				})
			})
		}
	}
}

func TestBackgroundWorkDoesNotDelayAHandOff(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		_, b := w.pair(script(func(s *scripted) {
			s.start = func(ctx *actor.Context) error { work(ctx, time.Hour, func() {}); return nil }
		}))
		begun := time.Now()
		require.NoError(t, b.sh.Drain(context.Background()))
		require.Less(t, time.Since(begun), time.Second)
	})
}

func TestMessagesBehindAFailureWaitInOrder(t *testing.T) {
	for _, moves := range []bool{false, true} {
		t.Run(fmt.Sprint("the shard moves: ", moves), func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				a, b := w.pair(script(func(s *scripted) {
					s.receive = func(_ *actor.Context, msg command, next func()) {
						if msg == (blow{}) {
							time.Sleep(100 * time.Millisecond)
						}
						next()
					}
				}))
				id := b.sh.EntityIDs(b.sh.Shards()[0].Shard)[0]
				a.sh.Ref(id).Tell(blow{})
				var want []int
				for n := range 60 {
					if n == 10 && moves {
						go func() { _ = b.sh.Drain(context.Background()) }()
					}
					a.sh.Ref(id).Tell(add{N: n})
					want = append(want, n)
					w.pass(5 * time.Millisecond)
				}
				a.mustRead(id)
				require.Equal(t, want, w.received(id))
			})
		})
	}
}

func TestAnEntityThatFailsBeforeItsFirstMessageTellsItsAskersWhy(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", script(func(s *scripted) {
			s.start = func(ctx *actor.Context) error {
				actor.Await(ctx, func(context.Context) (any, error) { return nil, errors.New("no database") }, func(_ any, err error) { ctx.Fail(err) })
				return nil
			}
		}))
		_, err := a.read("e")
		require.ErrorContains(t, err, "no database")
		require.NotErrorIs(t, err, actor.ErrTimeout)
	})
}

func TestAnAskThatWaitsForABackoffGetsTheCause(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, b := w.pair(func(c *sharding.Config[command]) { c.Backoff.Min = time.Minute })
		id := b.sh.EntityIDs(b.sh.Shards()[0].Shard)[0]
		b.sh.Ref(id).Tell(blow{})
		synctest.Wait()
		var asks sync.WaitGroup
		errs := make([]error, 2)
		for i, n := range []*node{a, b} {
			asks.Go(func() { _, errs[i] = actor.Ask(context.Background(), n.sh.Ref(id), get{}) })
		}
		asks.Wait()
		for _, err := range errs {
			require.ErrorIs(t, err, actor.ErrTimeout)
			require.ErrorContains(t, err, "was told to")
		}
	})
}

func TestDrainEndsWithoutADeadline(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.up("a:1")[0]
		a.mustRead("e")
		time.AfterFunc(time.Second, a.sh.Resume)
		require.ErrorContains(t, a.sh.Drain(context.Background()), "resume", "no other node can take the shard")
		w.Stop(a.Cluster)
		require.ErrorIs(t, a.sh.Drain(context.Background()), actor.ErrStopped)
		_, err := a.read("e")
		require.Error(t, err)
	})
}
