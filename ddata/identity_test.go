package ddata_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

type (
	articleV1 struct{ Name string }
	articleV2 struct{ Name, Colour string }
)

// releases starts two nodes whose programs have different versions of one registered type.
func releases(t *testing.T, w *clustertest.World) (old, next *node) {
	nodes := start(t, w, "a:1", "b:1")
	require.NoError(t, codec.Register[articleV1](nodes[0].System().Registry(), "shop.Article.v1"))
	require.NoError(t, codec.Register[articleV2](nodes[1].System().Registry(), "shop.Article.v1"))
	return nodes[0], nodes[1]
}

// update changes a key on all nodes, and returns the new value.
func update[T ddata.Type[T]](t *testing.T, n *node, name string, f func(T) T) T {
	t.Helper()
	value, err := use[T](t, n, name).Update(t.Context(), ddata.All, f)
	require.NoError(t, err)
	return value
}

func local[T ddata.Type[T]](t *testing.T, n *node, name string) T {
	t.Helper()
	value, err := use[T](t, n, name).Get(t.Context(), ddata.Local)
	require.NoError(t, err)
	return value
}

func TestSetElementsAreIdentifiedByValue(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type (
			set1 = ddata.ORSet[articleV1]
			set2 = ddata.ORSet[articleV2]
		)
		old, next := releases(t, w)
		pen, redPen := articleV2{Name: "pen"}, articleV2{"pen", "red"}
		update(t, old, "cart", func(s set1) set1 { return s.Add(articleV1{"pen"}, articleV1{"ink"}) })
		require.True(t, local[set2](t, next, "cart").Has(pen))
		require.Equal(t, 3, update(t, next, "cart", func(s set2) set2 { return s.Add(pen, redPen) }).Len())
		require.Equal(t, 2, update(t, old, "cart", func(s set1) set1 { return s.Add(articleV1{"pen"}) }).Len())
		require.True(t, local[set2](t, next, "cart").Has(redPen), "the old release keeps fields that it doesn't know")
		left := update(t, next, "cart", func(s set2) set2 { return s.Remove(pen, articleV2{Name: "ink"}) })
		require.Equal(t, []articleV2{redPen}, slices.Collect(left.All()))
		update(t, old, "cart", func(s set1) set1 { return s.Remove(articleV1{"pen"}) })
		require.Zero(t, local[set2](t, next, "cart").Len())

		update(t, old, "seen", func(s ddata.GSet[articleV1]) ddata.GSet[articleV1] { return s.Add(articleV1{"pen"}) })
		require.Equal(t, 2, update(t, next, "seen", func(s ddata.GSet[articleV2]) ddata.GSet[articleV2] { return s.Add(pen, redPen) }).Len())
	})
}

func TestMapKeysAreIdentifiedByValue(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type (
			stock1 = ddata.PNCounterMap[articleV1]
			stock2 = ddata.PNCounterMap[articleV2]
			pairs1 = ddata.ORMultiMap[articleV1, articleV1]
			pairs2 = ddata.ORMultiMap[articleV2, articleV2]
			seen1  = ddata.ORMap[string, ddata.GSet[articleV1]]
			seen2  = ddata.ORMap[string, ddata.GSet[articleV2]]
		)
		old, next := releases(t, w)
		pen, ink := articleV2{Name: "pen"}, articleV2{Name: "ink"}
		w.Stall(old.Cluster) // so both releases create the key
		change(t, old, "stock", func(m stock1) stock1 { return m.Add(articleV1{"pen"}, 1) })
		change(t, next, "stock", func(m stock2) stock2 { return m.Add(pen, 10) })
		w.Heal(old.Cluster)
		w.Until("both amounts count", time.Minute, func() bool { return local[stock2](t, next, "stock").Get(pen) == 11 })
		stock := update(t, next, "stock", func(m stock2) stock2 { return m.Add(pen, 100).Add(ink, 1) })
		require.Equal(t, map[articleV2]int64{pen: 111, ink: 1}, maps.Collect(stock.All()))
		require.EqualValues(t, 111, local[stock1](t, old, "stock").Get(articleV1{"pen"}))
		require.Equal(t, 1, update(t, next, "stock", func(m stock2) stock2 { return m.Remove(pen) }).Len())

		update(t, old, "pairs", func(m pairs1) pairs1 { return m.Add(articleV1{"pen"}, articleV1{"ink"}, articleV1{"cap"}) })
		require.Equal(t, 1, update(t, next, "pairs", func(m pairs2) pairs2 { return m.Remove(pen, ink) }).Len())
		require.Zero(t, update(t, next, "pairs", func(m pairs2) pairs2 { return m.RemoveKey(pen) }).Len())

		update(t, old, "seen", func(m seen1) seen1 {
			return m.Update("ada", func(s ddata.GSet[articleV1]) ddata.GSet[articleV1] { return s.Add(articleV1{"pen"}) })
		})
		require.True(t, local[seen2](t, next, "seen").Get("ada").Has(pen))
	})
}

func TestAKeyOutlivesTheRenamingOfItsElementType(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type set = ddata.ORSet[articleV1]
		nodes := start(t, w, "a:1", "b:1")
		require.NoError(t, codec.Register[articleV1](nodes[0].System().Registry(), "shop.Item.v1"))
		require.NoError(t, codec.Register[articleV1](nodes[1].System().Registry(), "shop.Article.v1", codec.Alias("shop.Item.v1")))
		update(t, nodes[0], "cart", func(s set) set { return s.Add(articleV1{"pen"}) })
		update(t, nodes[1], "cart", func(s set) set { return s.Add(articleV1{"ink"}) })
		require.Equal(t, 2, local[set](t, nodes[0], "cart").Len())
	})
}

func TestAnUpdateTakesEffectOrFails(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type (
			set    = ddata.ORSet[string]
			sets   = ddata.ORMap[string, set]
			number = ddata.PNCounter
		)
		nodes := start(t, w, "a:1", "b:1")
		a, b := nodes[0], nodes[1]
		elements := func(s set) string { return fmt.Sprint(slices.Collect(s.All())) }

		update(t, a, "page", func(p page) page { return p.Set("red") })
		update(t, a, "page", func(page) page { return page{}.Set("blue") })
		colour, _ := local[page](t, b, "page").Get()
		require.Equal(t, "blue", colour)

		update(t, a, "flag", func(ddata.Flag) ddata.Flag { return ddata.Flag{}.On() })
		require.True(t, local[ddata.Flag](t, b, "flag").IsOn())
		refused(t, a, "flag", ddata.Flag{})

		seen := update(t, a, "set", func(set) set { return set{}.Add("pen", "cap") })
		update(t, b, "set", func(s set) set { return s.Add("nib") })
		update(t, a, "set", func(set) set { return seen.Add("ink") }) // this node has changed nothing since
		refused(t, a, "set", seen.Add("pad"))
		refused(t, a, "set", set{}.Add("pad"))
		refused(t, a, "set", set{})
		update(t, a, "set", func(set) set { return seen.Remove("cap") })
		update(t, a, "set", func(s set) set { return s.Add("pen") })
		refused(t, a, "set", seen.Remove("pen"))
		require.Equal(t, "[ink nib pen]", elements(local[set](t, b, "set")))
		update(t, a, "copy", func(set) set { return seen })
		require.Equal(t, "[cap pen]", elements(local[set](t, b, "copy")))

		counted := update(t, a, "count", func(number) number { return number{}.Add(5) })
		update(t, a, "count", func(c number) number { return c.Add(1) })
		refused(t, a, "count", counted.Add(1))
		require.EqualValues(t, 6, local[number](t, b, "count").Value())

		update(t, a, "sets", func(m sets) sets {
			fresh := func(set) set { return set{}.Add("x", "y") }
			return m.Update("one", fresh).Update("two", fresh)
		})
		refused(t, a, "sets", local[sets](t, a, "sets").Update("one", func(set) set { return set{}.Add("z") }))
		all := local[sets](t, b, "sets")
		require.Equal(t, "[x y][x y]", elements(all.Get("one"))+elements(all.Get("two")))
	})
}

// refused checks that a result which wasn't made from the function's argument is an error.
func refused[T ddata.Type[T]](t *testing.T, n *node, name string, result T) {
	t.Helper()
	_, err := use[T](t, n, name).Update(t.Context(), ddata.All, func(T) T { return result })
	require.ErrorContains(t, err, "wasn't made from its argument")
}

// The events of an earlier release are replayed, and the state is restored from its encoding.
func TestEntitiesIdentifyElementsByValue(t *testing.T) {
	type set = ddata.ORSet[articleV2]
	synctest.Test(t, func(t *testing.T) {
		old, next := testkit.New(t), testkit.New(t)
		require.NoError(t, codec.Register[articleV1](old.Registry(), "shop.Article.v1"))
		require.NoError(t, codec.Register[articleV2](next.Registry(), "shop.Article.v1"))
		var none ddata.ORSet[articleV1]
		bound := ddata.NewEntity[ddata.ORSet[articleV1]](old, "eu")
		empty, err := ddata.ORSet[string]{}.Add("x").Remove("x").AppendWire(codec.Scope{}, nil)
		require.NoError(t, err)
		event, err := bound.Evolve(none, ddata.Change{Type: "ORSet of shop.Article.v1", Delta: empty}, replicated.Origin{}).Add(articleV1{"pen"}).AppendWire(old.Scope(), nil)
		require.NoError(t, err)

		state := ddata.NewEntity[set](next, "eu").Evolve(set{}, ddata.Change{Type: "ORSet of shop.Article.v1", Delta: event}, replicated.Origin{})
		require.True(t, state.Has(articleV2{Name: "pen"}))
		snapshot, err := state.AppendWire(next.Scope(), nil)
		require.NoError(t, err)
		require.Equal(t, event, snapshot, "the element keeps its encoding, or later events wouldn't find it")
		var restored set
		require.NoError(t, restored.DecodeWire(next.Scope(), snapshot))
		require.Zero(t, restored.Remove(articleV2{Name: "pen"}).Len())
		require.NoError(t, errors.Join(old.Stop(t.Context()), next.Stop(t.Context())))
	})
}
