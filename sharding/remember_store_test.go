package sharding_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// hookedStore calls a hook before each call to a store.
type hookedStore struct {
	sharding.EntityStore
	hook func(context.Context, sharding.ShardID) error
}

func (s hookedStore) Open(ctx context.Context, id sharding.ShardID, epoch actor.Epoch) ([]string, error) {
	if err := s.hook(ctx, id); err != nil {
		return nil, err
	}
	return s.EntityStore.Open(ctx, id, epoch)
}

func (s hookedStore) Update(ctx context.Context, id sharding.ShardID, epoch actor.Epoch, started, stopped []string) error {
	if err := s.hook(ctx, id); err != nil {
		return err
	}
	return s.EntityStore.Update(ctx, id, epoch, started, stopped)
}

// inJournal makes entities remembered in a journal, behind a hook.
func inJournal(j persistence.Journal, hook func(context.Context, sharding.ShardID) error) func(*sharding.Config[command]) {
	return func(c *sharding.Config[command]) {
		c.PassivateAfter, c.Remember = 0, hookedStore{remember.New(j), hook}
	}
}

func takesAWhile(ctx context.Context, _ sharding.ShardID) error {
	select {
	case <-time.After(20 * time.Millisecond):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// slowToGo makes goAway take a while, so that other messages queue up behind it.
func slowToGo(s *scripted) {
	s.receive = func(ctx *actor.Context, msg command, next func()) {
		if msg == (goAway{}) {
			actor.Await(ctx, func(context.Context) (any, error) { <-time.After(time.Second); return nil, nil }, func(any, error) { next() })
		} else {
			next()
		}
	}
}

func TestAPassivatedEntityStaysRememberedOnlyIfItReceivesAnotherMessage(t *testing.T) {
	for name, leavesAfter := range map[string]time.Duration{"during a hand-off": time.Second / 2, "just before a hand-off": time.Second + time.Millisecond, "at rest": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				a, b := w.pair(script(slowToGo, inJournal(persistence.NewMemory(), takesAWhile)))
				for i, id := range ids(40) {
					a.sh.Ref(id).Tell(goAway{})
					if i < 10 {
						a.sh.Ref(id).Tell(add{N: 1}) // work that it accepts after Passivate
					}
				}
				w.pass(leavesAfter)
				w.Stop(b.Cluster)
				w.pass(10 * time.Second)
				var running []string
				for shard := range 12 {
					running = append(running, a.sh.EntityIDs(shard)...)
				}
				require.ElementsMatch(t, ids(10), running)
			})
		})
	}
}

func TestRememberedEntitiesSurviveAnotherNumberOfShards(t *testing.T) {
	for name, recorded := range map[string]bool{"recorded": true, "written by a release that records none": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				journal := persistence.NewMemory()
				for i, shards := range []int{40, 3, 50, 2} {
					a := w.start("a:1", func(c *sharding.Config[command]) {
						c.Shards = shards
						inJournal(journal, func(_ context.Context, id sharding.ShardID) error {
							if !recorded && i == 0 && strings.HasSuffix(id.Sharding, ".shards") {
								return errors.New("no such list")
							}
							return nil
						})(c)
					})
					if i == 0 {
						for _, id := range ids(60) {
							a.mustRead(id)
						}
					}
					w.pass(10 * time.Second)
					require.Equal(t, 60-i*5, w.running(), "with %d shards", shards)
					require.NoError(t, a.Ready())
					for _, id := range ids(60)[i*5 : i*5+5] {
						a.sh.Ref(id).Tell(goAway{})
					}
					w.pass(time.Second)
					w.Stop(a.Cluster)
				}
			})
		})
	}
}

func TestTroubleWithTheStoreIsReportedUntilItIsOver(t *testing.T) {
	for name, c := range map[string]struct {
		trouble func(context.Context) error
		cause   string
	}{
		"an error":        {func(context.Context) error { return errors.New("wrong password") }, "wrong password"},
		"no answer":       {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, "no answer within"},
		"a panic":         {func(context.Context) error { panic("bad row") }, "bad row"},
		"Goexit":          {func(context.Context) error { faults["Goexit"](); return nil }, "Goexit"},
		"another cluster": {func(context.Context) error { return sharding.ErrReplaced }, "newer epoch"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				var over atomic.Bool
				change := script(func(*scripted) {}, inJournal(persistence.NewMemory(), func(ctx context.Context, _ sharding.ShardID) error {
					if over.Load() {
						return nil
					}
					return c.trouble(ctx)
				}), func(c *sharding.Config[command]) { c.Shards = 1 })
				a, web := w.start("a:1", change), w.start("web:1", change, "web")
				w.pass(45*time.Second + 100*time.Millisecond)
				require.ErrorContains(t, a.Ready(), c.cause)
				for _, n := range []*node{a, web} {
					_, err := actor.Ask(context.Background(), n.sh.Ref("e"), get{})
					require.ErrorContains(t, err, c.cause)
				}
				over.Store(true)
				web.mustRead("e")
				require.NoError(t, a.Ready())
			})
		})
	}
}
