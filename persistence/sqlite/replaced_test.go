package sqlite_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// A node stops when a newer cluster has taken over its store, even if none of its entities' events is refused.
func TestAReplacedNodeStopsWhicheverWriteIsRefused(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*troupe.Node) (func(context.Context), error){
		"a projection": func(n *troupe.Node) (func(context.Context), error) {
			p, err := troupe.Projection(n, "idle", nil, func(context.Context, []projection.Event) error { return nil })
			return func(ctx context.Context) {
				_, _ = actor.Ask(ctx, p, projection.Pause{})
				_, _ = actor.Ask(ctx, p, projection.Resume{})
			}, err
		},
		"remembered entities": func(n *troupe.Node) (func(context.Context), error) {
			things, err := troupe.Sharded(n, "thing", func(*troupe.Entity) actor.Receiver[any] { return idle{} },
				sharding.Config[any]{Shards: 1, Remember: remember.New(n.Backend().Store)})
			err = errors.Join(err, n.Register(troupe.Named[ping]("test.Ping.v1")))
			id := 0
			return func(ctx context.Context) { id++; _, _ = actor.Ask(ctx, things.Ref(fmt.Sprint(id)), ping{}) }, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var nodes sync.WaitGroup
			defer nodes.Wait()
			defer cancel()
			url, ended := filepath.Join(t.TempDir(), "a.db"), make(chan error, 2)
			run := func() func(context.Context) {
				up := make(chan func(context.Context), 1)
				o := troupe.Options{
					Drivers: []persistence.Driver{drivertest.WithoutLeases{Driver: sqlite.Driver{}}},
					Args:    []string{"-data", url, "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal"},
				}
				nodes.Go(func() {
					ended <- troupe.Run(ctx, "test", o, func(n *troupe.Node) error {
						act, err := write(n)
						return errors.Join(err, n.OnUp(func(ctx context.Context) error { act(ctx); up <- act; return nil }))
					})
				})
				select {
				case act := <-up:
					return act
				case err := <-ended:
					require.FailNow(t, "a node has ended", "%v", err)
					return nil
				}
			}
			first := run()
			run()
			nodes.Go(func() { first(ctx) })
			require.ErrorContains(t, <-ended, "newer than this one")
		})
	}
}

type ping struct{ actor.Returns[int] }

type idle struct{}

func (idle) Receive(ctx *actor.Context, _ any) { actor.Reply(ctx, ping{}, 0) }
