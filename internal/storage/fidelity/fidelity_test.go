package fidelity_test

import (
	"container/list"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fidelity"
)

type (
	withCache struct {
		N     int
		cache map[int]bool `msgpack:"-" json:"-"`
	}
	embedsCache struct{ withCache }
	onlyInJSON  struct {
		Secret string `msgpack:"-"`
	}
	onlyInMsgpack struct {
		Secret string `json:"-"`
	}
	withLock struct {
		N int
		//lint:ignore U1000 only reflection reads it
		mu sync.RWMutex `msgpack:"-" json:"-"`
	}
	// rebuilt decodes itself, and so may restore its cache.
	rebuilt struct {
		Text  string
		cache int `msgpack:"-" json:"-"`
	}
	rounds struct {
		Current *counter
		All     []*counter
	}
	lossyRounds struct {
		Current *counter `troupe:"key, lossy"`
		All     []*counter
	}
	inList struct {
		Current *counter
		All     []counter
	}
	inStruct struct {
		N     *int
		Whole *counter
	}
	pair[T any] struct{ A, B T }
)

func (r rebuilt) MarshalText() ([]byte, error) { return []byte(r.Text), nil }

func (r *rebuilt) UnmarshalText(text []byte) error {
	r.Text, r.cache = string(text), len(text)
	return nil
}

func twice[T any](value T) pair[T] { return pair[T]{value, value} }

var shopZone = time.FixedZone("CET", 3600)

// registryOf returns a registry in which T has the given encoding.
func registryOf[T any](t *testing.T, encoding string) *codec.Registry {
	reg, options := codec.NewRegistry(), []codec.Option{}
	if encoding == "json" {
		options = append(options, codec.WithSerializer(codec.JSON{}))
	}
	require.NoError(t, codec.Register[T](reg, "state", options...))
	require.NoError(t, codec.Register[withCache](reg, "cache"))
	return reg
}

// roundTrip encodes and decodes a state with the given items, and returns the error of its comparison
// as text, or "". It also checks that the scan never overlooks a difference.
func roundTrip[T any](t *testing.T, encoding string, items T) (differences string, mayChange bool) {
	t.Helper()
	reg := registryOf[holder[T]](t, encoding)
	return compareWithDecoded(t, reg, holder[T]{items})
}

func compareWithDecoded(t *testing.T, reg *codec.Registry, state any) (differences string, mayChange bool) {
	t.Helper()
	scope := codec.Scope{Registry: reg}
	name, payload, err := reg.Encode(scope, nil, state)
	require.NoError(t, err)
	decoded, err := reg.Decode(scope, name, payload)
	require.NoError(t, err)
	var checker fidelity.Checker
	mayChange = checker.MayChange(reg, state)
	if err := checker.Compare(reg, fidelity.Encoded, state, decoded); err != nil {
		require.True(t, mayChange, "the scan has overlooked: %v", err)
		return err.Error(), true
	}
	return "", mayChange
}

func inBothEncodings(t *testing.T, test func(t *testing.T, encoding string)) {
	for _, encoding := range []string{"msgpack", "json"} {
		t.Run(encoding, func(t *testing.T) { test(t, encoding) })
	}
}

func changes[T any](t *testing.T, encoding string, items T, want string) {
	t.Helper()
	differences, _ := roundTrip(t, encoding, items)
	require.Contains(t, differences, want)
}

// survives checks that items have no differences. compared specifies whether they need a comparison.
func survives[T any](t *testing.T, encoding string, items T, compared bool) {
	t.Helper()
	differences, mayChange := roundTrip(t, encoding, items)
	require.Empty(t, differences)
	require.Equal(t, compared, mayChange)
}

func TestDataInAnOmittedFieldIsADifference(t *testing.T) {
	inBothEncodings(t, func(t *testing.T, encoding string) {
		full := withCache{cache: map[int]bool{}}
		changes(t, encoding, full, "withCache.cache is empty, because it isn't stored")
		changes(t, encoding, map[string][]*embedsCache{"a": {nil, {full}}}, "withCache.cache")
		survives(t, encoding, []withCache{{N: 1}}, false)
		survives(t, encoding, []cached{{1, "lossy"}}, false)
		survives(t, encoding, rebuilt{"text", 4}, false)
	})
	changes(t, "msgpack", any(withCache{cache: map[int]bool{}}), "withCache.cache")
	changes(t, "msgpack", onlyInJSON{"a"}, "onlyInJSON.Secret")
	changes(t, "json", onlyInMsgpack{"a"}, "onlyInMsgpack.Secret")
	survives(t, "json", onlyInJSON{"a"}, false)
	survives(t, "msgpack", onlyInMsgpack{"a"}, false)
}

func TestTheLegacyDialectOmitsUnexportedFields(t *testing.T) {
	type old struct{ N, hidden int }
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[old](reg, "old", codec.DialectLegacy))
	differences, _ := compareWithDecoded(t, reg, old{1, 2})
	require.Contains(t, differences, "old.hidden")
}

func omittedIn[T any](t *testing.T, encoding string) string {
	return new(fidelity.Checker).OmittedField(registryOf[holder[T]](t, encoding), reflect.TypeFor[holder[T]]())
}

func TestAnOmittedFieldIsFoundInAType(t *testing.T) {
	inBothEncodings(t, func(t *testing.T, encoding string) {
		require.Equal(t, "fidelity_test.withCache.cache", omittedIn[map[string][2][]*embedsCache](t, encoding))
		require.Empty(t, omittedIn[[]cached](t, encoding))
		require.Empty(t, omittedIn[*withLock](t, encoding), "a mutex has no data")
		require.Empty(t, omittedIn[rebuilt](t, encoding))
		require.Empty(t, omittedIn[*tree](t, encoding))
	})
	require.Empty(t, omittedIn[onlyInMsgpack](t, "msgpack"))
	require.NotEmpty(t, omittedIn[onlyInMsgpack](t, "json"))
}

func TestAnInterfaceMustKeepItsType(t *testing.T) {
	changes(t, "msgpack", map[string]any{"n": 1}, "Items holds a value of type int64 instead of a value of type int")
	changes(t, "json", map[string]any{"n": int64(1)}, "float64 instead of a value of type int64")
	changes(t, "json", any(counter{1}), "instead of a value of type fidelity_test.counter")
	survives(t, "msgpack", []any{int64(1), math.NaN(), []byte("a"), time.Now().In(shopZone), withCache{N: 1}}, true)
	inBothEncodings(t, func(t *testing.T, encoding string) {
		changes(t, encoding, any([]any{map[string]any{"deep": []any{float32(1)}}}), "instead of a value of type float32")
		changes(t, encoding, any([]string{"a"}), "instead of a value of type []string")
		changes(t, encoding, any((*counter)(nil)), "holds nil instead of")
		survives(t, encoding, map[string]any{"a": "b", "c": []any{1.5, nil, true}, "d": []any(nil)}, true)
		survives(t, encoding, []any{nil}, false)
	})
}

func TestSharedMemoryIsADifference(t *testing.T) {
	inBothEncodings(t, func(t *testing.T, encoding string) {
		one, all := &counter{1}, []counter{{1}, {2}, {3}}
		changes(t, encoding, rounds{one, []*counter{{2}, one}},
			"references to one value in fidelity_test.rounds.All and fidelity_test.rounds.Current lead to separate copies")
		changes(t, encoding, map[string]*counter{"a": one, "b": one}, "separate copies")
		changes(t, encoding, inList{&all[2], all}, "inList.All and fidelity_test.inList.Current")
		changes(t, encoding, inStruct{&one.N, one}, "inStruct.N and fidelity_test.inStruct.Whole")
		changes(t, encoding, twice(new(1)), "separate copies")
		changes(t, encoding, twice(map[string]int{}), "separate copies")

		survives(t, encoding, rounds{one, []*counter{{1}}}, false)
		survives(t, encoding, lossyRounds{one, []*counter{one}}, false)
		survives(t, encoding, inList{&all[2], all[:2]}, false)
		survives(t, encoding, twice(new(time.Now())), false)
		survives(t, encoding, twice(new("text")), false)
		survives(t, encoding, twice(inList{All: all}), false)
	})
}

// The lists are long enough for the radix sort.
func TestOneSharedPointerIsFoundAmongMany(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 10 {
		counters := listOf(newCounter)[:1500+random.IntN(1500)]
		survives(t, "msgpack", counters, false)
		counters[random.IntN(1000)] = counters[1000+random.IntN(500)]
		changes(t, "msgpack", counters, "separate copies")
	}
}

func TestOnlyKeysLoseTheirTimeZone(t *testing.T) {
	zoned := time.Date(2030, 1, 1, 0, 0, 0, 0, shopZone)
	survives(t, "msgpack", map[string]time.Time{"a": zoned}, false)
	survives(t, "msgpack", map[pair[int]]bool{{1, 2}: true}, false)
	survives(t, "msgpack", map[time.Time]int{zoned.UTC(): 1}, true)
	changes(t, "msgpack", map[time.Time]int{zoned: 1}, "Items has another key")
	changes(t, "msgpack", map[pair[time.Time]]int{twice(zoned): 1}, "Items has another key")
}

func TestTheErrorDoesNotDependOnTheOrderOfAMap(t *testing.T) {
	items := map[string]any{"a": 1, "b": int8(1), "c": int16(1), "d": int32(1), "e": uint(1), "f": float32(1)}
	first, _ := roundTrip(t, "msgpack", items)
	for range 20 {
		again, _ := roundTrip(t, "msgpack", items)
		require.Equal(t, first, again)
	}
}

// private is a state that only an adapter can store.
type private struct {
	n      int
	ratio  float64
	due    time.Time
	bytes  []byte
	byName map[string]unstored[time.Time]
	total  *big.Int
	ip     net.IP
	inner  any
	hook   func()
	cache  int `troupe:"lossy"`
}

func TestEveryPartOfAnAdaptedStateIsCompared(t *testing.T) {
	due := time.Date(2030, 1, 1, 0, 0, 0, 0, shopZone)
	original := func() private {
		return private{1, math.NaN(), due, []byte{}, map[string]unstored[time.Time]{"a": {due}}, big.NewInt(5), net.IPv4(1, 2, 3, 4), unstored[int]{1}, func() {}, 1}
	}
	for title, c := range map[string]struct {
		change             func(*private)
		adapted, isInexact bool // whether the change counts at the levels Adapted and Exact
	}{
		"nothing":            {func(*private) {}, false, false},
		"a lossy field":      {func(p *private) { p.cache = 0 }, false, false},
		"a time zone":        {func(p *private) { p.due = due.UTC() }, false, true},
		"nil for empty":      {func(p *private) { p.bytes = nil }, false, true},
		"an equal address":   {func(p *private) { p.ip = p.ip.To4() }, false, true},
		"a number":           {func(p *private) { p.n = 2 }, true, true},
		"a NaN":              {func(p *private) { p.ratio = 0 }, true, true},
		"an instant":         {func(p *private) { p.byName["a"] = unstored[time.Time]{due.Add(1)} }, true, true},
		"a key":              {func(p *private) { p.byName = map[string]unstored[time.Time]{"b": {due}} }, true, true},
		"a length":           {func(p *private) { p.bytes = []byte{0} }, true, true},
		"a lost big number":  {func(p *private) { p.total = new(big.Int) }, true, true},
		"a lost function":    {func(p *private) { p.hook = nil }, true, true},
		"a value in the any": {func(p *private) { p.inner = unstored[int]{2} }, true, true},
	} {
		t.Run(title, func(t *testing.T) {
			var checker fidelity.Checker
			copied := original()
			c.change(&copied)
			require.Equal(t, c.adapted, checker.Compare(nil, fidelity.Adapted, original(), copied) != nil)
			require.Equal(t, c.isInexact, checker.Compare(nil, fidelity.Exact, original(), copied) != nil)
		})
	}
}

func TestAnAdapterMayRestoreSharingAndCycles(t *testing.T) {
	linked := func(last int) *list.List {
		l := list.New()
		for i := range 10_000 { // deeper than one stack may be
			l.PushBack(i)
		}
		l.PushBack(last)
		return l
	}
	var checker fidelity.Checker
	require.NoError(t, checker.Compare(nil, fidelity.Adapted, twice(linked(1)), twice(linked(1))))
	require.ErrorContains(t, checker.Compare(nil, fidelity.Adapted, linked(1), linked(2)), "list.Element.Value has another value")
	require.ErrorContains(t, checker.Compare(nil, fidelity.Adapted, twice(&counter{}), pair[*counter]{&counter{}, &counter{}}), "separate copies")
}

// price counts as zero even if it has a currency.
type price struct {
	Cents    int
	Currency string
}

func (p price) IsZero() bool { return p.Cents == 0 }

// writtenPrice encodes itself, and doesn't store its scale.
type writtenPrice struct {
	price
	scale int
}

func (p writtenPrice) MarshalText() ([]byte, error) { return []byte(p.Currency), nil }

func (p *writtenPrice) UnmarshalText(text []byte) error {
	p.Currency = string(text)
	return nil
}

type omitsZero[T any] struct {
	Value T `json:",omitzero"`
}

func TestAValueThatItsIsZeroMethodOmitsIsADifference(t *testing.T) {
	changes(t, "json", omitsZero[price]{price{0, "EUR"}}, "Value has another value")
	changes(t, "json", omitsZero[*price]{&price{}}, "Value has another value")
	changes(t, "json", omitsZero[*time.Time]{&time.Time{}}, "Value has another value")
	changes(t, "json", omitsZero[writtenPrice]{writtenPrice{price: price{0, "EUR"}}}, "Value has another value")
	survives(t, "json", omitsZero[writtenPrice]{writtenPrice{scale: 2}}, false)
	survives(t, "json", omitsZero[price]{}, false)
	survives(t, "json", omitsZero[price]{price{1, "EUR"}}, false)
	survives(t, "json", omitsZero[*price]{}, false)
	survives(t, "json", omitsZero[time.Time]{time.Time{}.In(shopZone)}, false)
	survives(t, "msgpack", omitsZero[price]{price{0, "EUR"}}, false)

	shared := &price{1, "EUR"}
	changes(t, "json", twice(omitsZero[*price]{shared}), "Value")
}

// colours is a set that encodes itself.
type colours struct{ names map[string]bool }

func (*colours) UnmarshalText([]byte) error { return nil }

func TestAnEmptiedSetThatEncodesItselfMayBecomeZero(t *testing.T) {
	compare := func(names map[string]bool) error {
		return new(fidelity.Checker).Compare(nil, fidelity.Adapted, holder[colours]{colours{names}}, holder[colours]{})
	}
	require.NoError(t, compare(map[string]bool{}))
	require.Error(t, compare(map[string]bool{"red": true}))
}
