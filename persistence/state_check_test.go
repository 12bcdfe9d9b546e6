package persistence_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// stockroom is a durable state with all kinds of parts that its copies share.
type stockroom struct {
	Counts  map[string]int
	Sizes   []float64
	Keeper  *string
	Labels  labelSet
	Aisles  aisleList
	Lookups map[string]int `json:"-" msgpack:"-"` // a cache that isn't stored
}

// labelSet is stored as a list in the random order of its map.
type labelSet map[string]bool

func (s labelSet) MarshalJSON() ([]byte, error) { return json.Marshal(slices.Collect(maps.Keys(s))) }

func (s *labelSet) UnmarshalJSON(data []byte) error {
	var labels []string
	err := json.Unmarshal(data, &labels)
	*s = labelSet{}
	for _, label := range labels {
		(*s)[label] = true
	}
	return err
}

// aisleList is stored without duplicates in a random order, which its decoded value keeps.
type aisleList []string

func (l aisleList) MarshalJSON() ([]byte, error) {
	set := labelSet{}
	for _, aisle := range l {
		set[aisle] = true
	}
	return set.MarshalJSON()
}

func (l *aisleList) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, (*[]string)(l)) }

type (
	stockEffect = persistence.Effect[stockroom, stockroom]
	// stockOrder is a command that brings its own Decide.
	stockOrder  func(stockkeeper, stockroom) stockEffect
	stockkeeper struct {
		persistence.StateEffects[stockroom]
		size   float64
		aisles aisleList
	}
)

func (k stockkeeper) InitialState() stockroom {
	s := stockroom{Counts: map[string]int{}, Sizes: []float64{k.size}, Keeper: new("ada"), Labels: labelSet{}, Lookups: map[string]int{}}
	s.Aisles = k.aisles
	for i := range 20 {
		s.Counts[fmt.Sprint(i)], s.Labels[fmt.Sprint(i)] = i, true
	}
	return s
}

func (k stockkeeper) Decide(s stockroom, order stockOrder) stockEffect { return order(k, s) }

// errorRecorder collects the errors that a test kit reports, instead of failing the test.
type errorRecorder struct {
	testing.TB
	errors []string
}

func (r *errorRecorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

// reportsOf sends order to a stockroom several times, and returns what the test kit has reported.
func reportsOf(t *testing.T, kit testkit.Config, k stockkeeper, order stockOrder, encoding ...codec.Option) (reports []string) {
	synctest.Test(t, func(t *testing.T) {
		recorder := &errorRecorder{TB: t}
		kit.System.Registry = codec.NewRegistry()
		require.NoError(t, codec.Register[stockroom](kit.System.Registry, "test.Stockroom.v1", encoding...))
		ref, err := actor.SpawnTyped(testkit.Start(recorder, kit), "", func() actor.Receiver[stockOrder] {
			return persistence.NewState(k, persistence.Config[stockroom]{ID: "stock/1", Journal: persistence.NewMemory()})
		})
		require.NoError(t, err)
		decided := 0
		for range 50 {
			ref.Tell(func(k stockkeeper, s stockroom) stockEffect {
				decided++
				return order(k, s)
			})
		}
		synctest.Wait()
		require.Equal(t, 50, decided)
		reports = recorder.errors
	})
	return reports
}

var errOutOfStock = errors.New("out of stock")

func countAndRefuse(k stockkeeper, s stockroom) stockEffect {
	s.Counts["tea"]++
	return k.Refuse(errOutOfStock)
}

func TestATestFailsIfDecideChangesAStateThatItDoesNotPersist(t *testing.T) {
	for name, order := range map[string]stockOrder{
		"a map, and a refusal":   countAndRefuse,
		"a slice, and no effect": func(k stockkeeper, s stockroom) stockEffect { s.Sizes[0]++; return k.None() },
		"an effect that the entity refuses": func(k stockkeeper, s stockroom) stockEffect {
			s.Counts["tea"]++
			return k.Persist(s).Tag("")
		},
		"a pointer, and a stash": func(k stockkeeper, s stockroom) stockEffect { *s.Keeper += "!"; return k.Stash() },
	} {
		t.Run(name, func(t *testing.T) {
			for _, encoding := range [][]codec.Option{nil, {codec.WithSerializer(codec.JSON{})}} {
				reports := reportsOf(t, testkit.Config{}, stockkeeper{}, order, encoding...)
				require.Len(t, reports, 1, "each behaviour is reported once")
				require.Contains(t, reports[0], `Decide of persistence_test.stockkeeper has changed the state of "stock/1"`)
			}
		})
	}
	require.Empty(t, reportsOf(t, testkit.Config{Unchecked: true}, stockkeeper{}, countAndRefuse))
}

func TestATestPassesIfDecideLeavesNoUnstoredChange(t *testing.T) {
	read := func(k stockkeeper, _ stockroom) stockEffect { return k.None() }
	for name, order := range map[string]stockOrder{
		"a read":                    read,
		"a cache that isn't stored": func(k stockkeeper, s stockroom) stockEffect { s.Lookups["tea"]++; return k.None() },
		"a change to a clone": func(k stockkeeper, s stockroom) stockEffect {
			s.Counts = maps.Clone(s.Counts)
			return countAndRefuse(k, s)
		},
		"a change that is undone": func(k stockkeeper, s stockroom) stockEffect {
			defer delete(s.Counts, "tea")
			return countAndRefuse(k, s)
		},
		"a change that is persisted": func(k stockkeeper, s stockroom) stockEffect { s.Counts["tea"]++; return k.Persist(s) },
		"a change before a deletion": func(k stockkeeper, s stockroom) stockEffect { s.Counts["tea"]++; return k.Delete() },
	} {
		t.Run(name, func(t *testing.T) {
			require.Empty(t, reportsOf(t, testkit.Config{}, stockkeeper{}, order))
			require.Empty(t, reportsOf(t, testkit.Config{}, stockkeeper{}, order, codec.WithSerializer(codec.JSON{})))
		})
	}
	t.Run("a state that is never stored twice in the same way", func(t *testing.T) {
		require.Empty(t, reportsOf(t, testkit.Config{}, stockkeeper{aisles: aisleList{"a", "b"}}, read, codec.WithSerializer(codec.JSON{})))
	})
	t.Run("a state with NaN, which JSON can't encode", func(t *testing.T) {
		require.Empty(t, reportsOf(t, testkit.Config{}, stockkeeper{size: math.NaN()}, read))
		require.Empty(t, reportsOf(t, testkit.Config{}, stockkeeper{size: math.NaN()}, read, codec.WithSerializer(codec.JSON{})))
	})
}

func TestOnlySmallStatesAreChecked(t *testing.T) {
	withKeeper := func(k stockkeeper, s stockroom, bytes int) stockEffect {
		s.Keeper = new(strings.Repeat("x", bytes))
		return k.Persist(s)
	}
	for name, c := range map[string]struct {
		aisles  aisleList
		stored  []int // sizes of the states that the first commands store
		reports int
	}{
		"a large initial state":   {aisles: aisleList{strings.Repeat("x", 5000)}},
		"a state that has grown":  {stored: []int{10, 5000}},
		"a state that has shrunk": {stored: []int{5000, 3000}, reports: 1},
	} {
		t.Run(name, func(t *testing.T) {
			reports := reportsOf(t, testkit.Config{}, stockkeeper{aisles: c.aisles}, func(k stockkeeper, s stockroom) stockEffect {
				if len(c.stored) == 0 {
					return countAndRefuse(k, s)
				}
				defer func() { c.stored = c.stored[1:] }()
				return withKeeper(k, s, c.stored[0])
			})
			require.Len(t, reports, c.reports)
		})
	}
}

// countedEncoding is JSON that counts how often it encodes a value.
type countedEncoding struct {
	codec.Serializer
	count *int
}

func (countedEncoding) ID() uint32 { return 1000 }

func (c countedEncoding) Append(s codec.Scope, b []byte, v any) ([]byte, error) {
	*c.count++
	return c.Serializer.Append(s, b, v)
}

func TestQueriesOfALargeStateEncodeItOnlyOnce(t *testing.T) {
	var encodings int
	read := func(k stockkeeper, _ stockroom) stockEffect { return k.None() }
	large := stockkeeper{aisles: aisleList{strings.Repeat("x", 5000)}}
	reportsOf(t, testkit.Config{}, large, read, codec.WithSerializer(countedEncoding{codec.JSON{}, &encodings}))
	require.Equal(t, 1, encodings)
}
