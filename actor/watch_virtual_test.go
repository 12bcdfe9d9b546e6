package actor_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// distant is a handler that represents a target outside this process.
type distant struct {
	gone    bool
	changes []bool
}

func (*distant) Deliver(any, actor.PID) error { return nil }

func (d *distant) Watched(yes bool) bool {
	d.changes = append(d.changes, yes)
	return !d.gone
}

// The handler of a virtual ref is notified whether the ref has watchers, and can report that its target
// has terminated.
func TestAVirtualRefCanBeWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		d := &distant{}
		ref := sys.NewRef("/distant", d)
		var ended atomic.Int64 // the watchers run concurrently
		var watchers []actor.PID
		for range 3 {
			w, err := sys.Spawn("", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					switch m := ctx.Message().(type) {
					case bool:
						if m {
							ctx.Watch(ref)
						} else {
							ctx.Unwatch(ref)
						}
					case actor.Terminated:
						require.Equal(t, ref, m.Ref)
						ended.Add(1)
					}
				})
			})
			require.NoError(t, err)
			watchers = append(watchers, w)
		}
		tell := func(yes bool, to ...actor.PID) {
			for _, w := range to {
				w.Tell(yes)
				synctest.Wait()
			}
		}
		tell(true, watchers...)
		tell(false, watchers[0])
		require.Equal(t, []bool{true}, d.changes)
		access.System(sys).Refs.Ended(ref)
		access.System(sys).Refs.Ended(ref) // no effect
		access.System(sys).Refs.Ended(actor.PID{})
		access.System(sys).Refs.Ended(watchers[0])
		synctest.Wait()
		require.EqualValues(t, 2, ended.Load())

		tell(true, watchers[1])
		tell(false, watchers[1])
		require.Equal(t, []bool{true, true, false}, d.changes)
		d.gone = true
		tell(true, watchers[2])
		require.EqualValues(t, 3, ended.Load(), "there is nothing to watch")
	})
}

type unwatchable struct{}

func (unwatchable) Deliver(any, actor.PID) error { return nil }

func TestVirtualRefsAreWatchableOnlyIfTheySupportIt(t *testing.T) {
	sys := newSystem(t)
	require.True(t, sys.RefAt("", "/user/anybody").IsWatchable())
	require.True(t, sys.NewRef("/distant", &distant{}).IsWatchable())
	require.False(t, sys.NewRef("/virtual", unwatchable{}).IsWatchable())
	require.False(t, actor.PID{}.IsWatchable())
}
