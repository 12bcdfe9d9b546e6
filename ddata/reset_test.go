package ddata_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

type usage = ddata.PNCounterMap[string]

// checkReset lets one node count 100, reset the counter and count 20, while another counts 1.
func checkReset[T ddata.Type[T]](t *testing.T, add func(T, uint32) T, reset func(T) T, count func(T) int64) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, "a:1", "b:1")
		require.NoError(t, codec.Register[articleV1](nodes[0].System().Registry(), "shop.Article.v1"))
		require.NoError(t, codec.Register[articleV1](nodes[1].System().Registry(), "shop.Article.v1"))
		update(t, nodes[0], "usage", func(v T) T { return add(v, 100) })
		w.Net.Stall("a:1", "b:1")
		change(t, nodes[0], "usage", reset)
		change(t, nodes[0], "usage", func(v T) T { return add(v, 20) })
		change(t, nodes[1], "usage", func(v T) T { return add(v, 1) })
		w.Net.Heal("a:1", "b:1")
		time.Sleep(10 * time.Second)
		for _, n := range nodes {
			require.EqualValues(t, 21, count(local[T](t, n, "usage")))
		}
	})
}

func TestACounterKeepsWhatIsAddedAfterItsRemoval(t *testing.T) {
	checkReset(t, func(u usage, n uint32) usage { return u.Add("ada", int64(n)) },
		func(u usage) usage { return u.Remove("ada") },
		func(u usage) int64 { return u.Get("ada") })

	type sold = ddata.ORMap[articleV1, ddata.GCounter]
	pen := articleV1{"pen"}
	checkReset(t, func(s sold, n uint32) sold {
		return s.Update(pen, func(c ddata.GCounter) ddata.GCounter { return c.Add(n) })
	}, func(s sold) sold { return s.Remove(pen) }, func(s sold) int64 { return int64(s.Get(pen).Value()) })

	type debts = ddata.ORMap[string, usage]
	checkReset(t, func(d debts, n uint32) debts {
		return d.Update("eu", func(u usage) usage { return u.Add("ada", -int64(n)) })
	}, func(d debts) debts { return d.Remove("eu") }, func(d debts) int64 { return -d.Get("eu").Get("ada") })
}

// edit is a command that applies its function to the state of an [editable], and returns the state.
type edit[T any] struct {
	actor.Returns[T]
	modify func(T) T
}

type editable[T ddata.Type[T]] struct{ ddata.Entity[T] }

func (e editable[T]) Decide(state T, command any) persistence.Effect[T, ddata.Change] {
	c := command.(edit[T])
	return persistence.ReplyWith(e.Update(state, c.modify), c, func(state T) T { return state })
}

// editOnce starts the replica eu or us from its store, applies modify, and stops the replica again.
func editOnce[T ddata.Type[T]](t *testing.T, sys *actor.System, store *persistence.Memory, replica string, snapshots bool, modify func(T) T) error {
	t.Helper()
	ref := startEditable[T](t, sys, store, replica, snapshots)
	_, err := actor.Ask(t.Context(), ref, edit[T]{modify: modify})
	time.Sleep(time.Second) // lets it save a snapshot
	require.NoError(t, actor.GracefulStop(t.Context(), ref))
	return err
}

func startEditable[T ddata.Type[T]](t *testing.T, sys *actor.System, store *persistence.Memory, replica string, snapshots bool) actor.Ref[any] {
	t.Helper()
	cfg := replicated.Config[T, any]{
		Replica: replica, Others: []string{map[string]string{"eu": "us", "us": "eu"}[replica]},
		Ref:   func(replica string) actor.Ref[any] { return actor.Narrow[any](sys.RefAt("", "/user/"+replica)) },
		Store: persistence.Config[replicated.State[T]]{ID: "value@" + replica, Journal: store},
	}
	if snapshots {
		cfg.Store.Snapshots, cfg.Store.SnapshotEvery = store, 1
	}
	ref, err := actor.SpawnTyped(sys, replica, func() actor.Receiver[any] {
		return replicated.New(editable[T]{ddata.NewEntity[T](sys, replica)}, cfg)
	})
	require.NoError(t, err)
	return ref
}

func TestAnEntityKeepsWhatIsAddedAfterARemovalAndARestart(t *testing.T) {
	for _, snapshots := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			sys, store := testkit.New(t), persistence.NewMemory()
			require.NoError(t, registerCart(sys.Registry()))
			require.NoError(t, codec.Register[replicated.State[usage]](sys.Registry(), "test.Usage.v1"))
			add := func(n int64) func(usage) usage { return func(u usage) usage { return u.Add("ada", n) } }
			converge := func(want int64) {
				refs := []actor.Ref[any]{startEditable[usage](t, sys, store, "eu", snapshots), startEditable[usage](t, sys, store, "us", snapshots)}
				time.Sleep(time.Minute)
				for _, ref := range refs {
					u, err := actor.Ask(t.Context(), ref, edit[usage]{modify: add(0)})
					require.NoError(t, err)
					require.Equal(t, want, u.Get("ada"))
					require.NoError(t, actor.GracefulStop(t.Context(), ref))
				}
			}
			require.NoError(t, editOnce(t, sys, store, "eu", snapshots, add(100)))
			converge(100)
			require.NoError(t, editOnce(t, sys, store, "eu", snapshots, func(u usage) usage { return u.Remove("ada") }))
			require.NoError(t, editOnce(t, sys, store, "eu", snapshots, add(20)))
			require.NoError(t, editOnce(t, sys, store, "us", snapshots, add(1)))
			converge(21)
			require.NoError(t, sys.Stop(t.Context()))
		})
	}
}

func TestAnEntityRefusesAnUpdateThatReadsAnUndecodableValue(t *testing.T) {
	type (
		older = ddata.LWWRegister[oldRate]
		newer = ddata.LWWRegister[newRate]
	)
	synctest.Test(t, func(t *testing.T) {
		old, next, store := testkit.New(t), testkit.New(t), persistence.NewMemory()
		require.NoError(t, registerCart(old.Registry()))
		require.NoError(t, registerCart(next.Registry()))
		require.NoError(t, codec.Register[oldRate](old.Registry(), "test.Rate.v1"))
		require.NoError(t, codec.Register[newRate](next.Registry(), "test.Rate.v1"))
		require.NoError(t, editOnce(t, next, store, "eu", false, func(r newer) newer { return r.Set(newRate{250}) }))
		require.ErrorContains(t, editOnce(t, old, store, "eu", false, func(r older) older {
			was, _ := r.Get()
			return r.Set(oldRate{was.PerSecond + 1})
		}), undecodable)
		require.NoError(t, editOnce(t, next, store, "eu", false, func(r newer) newer {
			kept, _ := r.Get()
			require.Equal(t, newRate{250}, kept)
			return r
		}))
		require.NoError(t, old.Stop(t.Context()))
		require.NoError(t, next.Stop(t.Context()))
	})
}
