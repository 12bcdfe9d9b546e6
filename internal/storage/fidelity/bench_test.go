package fidelity_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
	"uuid"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// elements is the length of the collection in each state of the benchmark.
const elements = 20_000

type (
	entry struct {
		ID     string
		Cents  int64
		Booked time.Time
	}
	counter struct{ N int }
	order   struct {
		Number  int
		Amounts []int
		Note    *counter
	}
	tree struct {
		N           int
		Left, Right *tree
	}
	cached struct {
		N    int
		text string `msgpack:"-" json:"-" troupe:"lossy"`
	}
	holder[T any] struct{ Items T }
	// unstored is converted to a holder by an adapter.
	unstored[T any] struct{ items T }
)

func listOf[T any](element func(i int) T) []T {
	list := make([]T, elements)
	for i := range list {
		list[i] = element(i)
	}
	// The elements of a state that has grown for a long time aren't in the order of their addresses.
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func mapOf[K comparable, V any](key func(i int) K, value func(i int) V) map[K]V {
	m := make(map[K]V, elements)
	for i := range elements {
		m[key(i)] = value(i)
	}
	return m
}

func newTree(size int) *tree {
	if size == 0 {
		return nil
	}
	return &tree{size, newTree(size / 2), newTree((size - 1) / 2)}
}

func idOf(i int) string            { return fmt.Sprint("entry-", i) }
func uuidOf(i int) uuid.UUID       { return uuid.UUID{byte(i), byte(i >> 8)} }
func same(i int) int               { return i }
func newEntry(i int) entry         { return entry{idOf(i), int64(i), time.Unix(int64(i), 0).UTC()} }
func newCounter(i int) *counter    { return &counter{i} }
func newOrder(i int) order         { return order{i, []int{i, 1}, &counter{i}} }
func newLabels(int) map[string]any { return map[string]any{"colour": "red", "weight": 1.5} }

// BenchmarkSnapshot measures whole snapshots of large states: their encoding, their checks, and saving
// them in memory. A part of that work runs in the background, so use -cpu 1 to measure processor time.
// The checks may add at most 60 % to any of the shapes.
func BenchmarkSnapshot(b *testing.B) {
	snapshotsOf(b, "structs", func() []entry { return listOf(newEntry) })
	snapshotsOf(b, "caches", func() []cached { return listOf(func(i int) cached { return cached{i, "text"} }) })
	snapshotsOf(b, "map", func() map[string]entry { return mapOf(idOf, newEntry) })
	snapshotsOf(b, "uuid-keys", func() map[uuid.UUID]int { return mapOf(uuidOf, same) })
	snapshotsOf(b, "small-maps", func() []map[string]string {
		return listOf(func(int) map[string]string { return map[string]string{"a": "b"} })
	})
	snapshotsOf(b, "pointers", func() []*counter { return listOf(newCounter) })
	snapshotsOf(b, "int-pointers", func() []*int { return listOf(func(i int) *int { return &i }) })
	snapshotsOf(b, "map-of-pointers", func() map[int]*counter { return mapOf(same, newCounter) })
	snapshotsOf(b, "nested", func() []order { return listOf(newOrder) })
	snapshotsOf(b, "tree", func() *tree { return newTree(elements) })
	snapshotsOf(b, "any-scalars", func() []any { return listOf(func(i int) any { return float64(i) }) })
	snapshotsOf(b, "any-maps", func() []map[string]any { return listOf(newLabels) })
	snapshotsOf(b, "any-lists", func() []any { return listOf(func(int) any { return []any{"a", true} }) })
	type mixed struct {
		Label    any
		Counters []*counter
	}
	snapshotsOf(b, "any-and-pointers", func() mixed { return mixed{"label", listOf(newCounter)} })
	b.Run("any-structs/msgpack", func(b *testing.B) {
		snapshots(b, holder[[]any]{listOf(func(i int) any { return newOrder(i) })}, func(reg *codec.Registry) *persistence.Adapters {
			must(b, codec.Register[order](reg, "order"), codec.Register[holder[[]any]](reg, "state", codec.MaxSize(persistence.SnapshotMax)))
			return nil
		})
	})
	adaptedSnapshotsOf(b, "adapted-structs/msgpack", func() []entry { return listOf(newEntry) })
	adaptedSnapshotsOf(b, "adapted-numbers/msgpack", func() []int { return listOf(same) })
	adaptedSnapshotsOf(b, "adapted-map/msgpack", func() map[int]int { return mapOf(same, same) })
	adaptedSnapshotsOf(b, "adapted-tree/msgpack", func() *tree { return newTree(elements) })
}

func snapshotsOf[T any](b *testing.B, shape string, items func() T) {
	for _, encoding := range []string{"msgpack", "json"} {
		options := []codec.Option{codec.MaxSize(persistence.SnapshotMax)}
		if encoding == "json" {
			options = append(options, codec.WithSerializer(codec.JSON{}))
		}
		b.Run(shape+"/"+encoding, func(b *testing.B) {
			snapshots(b, holder[T]{items()}, func(reg *codec.Registry) *persistence.Adapters {
				must(b, codec.Register[holder[T]](reg, "state", options...))
				return nil
			})
		})
	}
}

func adaptedSnapshotsOf[T any](b *testing.B, name string, items func() T) {
	b.Run(name, func(b *testing.B) {
		snapshots(b, unstored[T]{items()}, func(reg *codec.Registry) *persistence.Adapters {
			must(b, codec.Register[holder[T]](reg, "state", codec.MaxSize(persistence.SnapshotMax)))
			adapters, err := persistence.NewAdapters(reg,
				persistence.ToJournal(func(s unstored[T]) holder[T] { return holder[T]{s.items} }),
				persistence.FromJournal("state", func(s holder[T]) []unstored[T] { return []unstored[T]{{s.Items}} }))
			must(b, err)
			return adapters
		})
	})
}

// constant keeps one state, stores an event for each command, and reports the result of each snapshot.
// Its state is an interface, so that the benchmark instantiates the actor only once.
type constant struct {
	persistence.Effects[any, bool]
	state any
	ended chan error
}

func (c constant) InitialState() any                              { return c.state }
func (c constant) Decide(any, bool) persistence.Effect[any, bool] { return c.Persist(true) }
func (c constant) Evolve(state any, _ bool) any                   { return state }

func (c constant) Signal(_ *actor.Context, _ any, signal any) {
	switch s := signal.(type) {
	case persistence.SnapshotSaved:
		c.ended <- nil
	case persistence.SnapshotFailed:
		c.ended <- s.Err
	}
}

func snapshots(b *testing.B, state any, register func(*codec.Registry) *persistence.Adapters) {
	sys, err := actor.NewSystem("bench", actor.Config{Logger: new(zerolog.Nop())})
	must(b, err)
	defer func() { must(b, sys.Stop(context.Background())) }()
	store, behaviour := persistence.NewMemory(), constant{state: state, ended: make(chan error, 1)}
	cfg := persistence.Config[any]{ID: "large", Journal: store, Snapshots: store, SnapshotEvery: 1, Adapters: register(sys.Registry())}
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[bool] { return persistence.New(behaviour, cfg) })
	must(b, err)
	b.ReportAllocs()
	for b.Loop() {
		ref.Tell(true)
		must(b, <-behaviour.ended)
	}
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}
