package load_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/load/overload"
)

type sized struct{ n int }

func (s sized) MessageSize() int { return s.n }

type node struct {
	Names  []string
	Next   *node
	Any    any
	hidden *node
}

func TestTheSizeOfAMessageIsShallowAndThatOfAnOwnedValueIsDeep(t *testing.T) {
	type locked struct {
		sync.Mutex
		Data string
	}
	type lowerCase struct {
		body  []byte
		inner struct{ text string }
	}
	kB := strings.Repeat("x", 1000)
	large := &node{Names: []string{kB, kB}, Any: make([]int32, 250)}
	nested := lowerCase{body: []byte(kB)}
	nested.inner.text = kB
	for title, c := range map[string]struct {
		value          any
		message, owned int
	}{
		"a pointer":                 {&nested, 2000, 2000},
		"what a pointer refers to":  {large, 0, 3000},
		"a pointer in a field":      {node{Next: large, hidden: large}, 0, 3000},
		"a value in an interface":   {node{Any: nested}, 2000, 2000},
		"a map":                     {map[string]string{"a": kB}, 0, 0},
		"a long slice":              {slices.Repeat([]node{{Any: kB}}, 10_000), 560_000, 10_000_000},
		"an array":                  {[3]string{kB, kB}, 2000, 2000},
		"unexported fields":         {nested, 2000, 2000},
		"a method of a field":       {node{Any: &sized{7000}}, 7000, 7000},
		"a method":                  {sized{7000}, 7000, 7000},
		"a carrier of the runtime":  {actor.DeadLetter{Message: &nested}, 2000, 2000},
		"state behind a lock":       {&locked{Data: kB}, 0, 0},
		"a method of a nil pointer": {(*sized)(nil), 0, 0},
		"nil":                       {nil, 0, 0},
	} {
		require.InDelta(t, c.message, new(overload.Sizes).Of(c.value), float64(300+c.message/10), title)
		require.InDelta(t, c.owned, new(overload.Sizes).OfOwned(c.value), float64(300+c.owned/10), title)
	}
}

func TestAValueThatManyOwnedValuesPointToIsNotCountedForEach(t *testing.T) {
	var sizes overload.Sizes
	catalog := &node{Any: make([]byte, 1<<20)}
	var sum int64
	for range 1000 {
		sum += sizes.OfOwned(node{Next: catalog})
	}
	require.InDelta(t, 8<<20, sum, 1<<20)
}

// counted counts how often its size is asked for.
type counted struct{ calls *int }

func (c counted) MessageSize() int {
	*c.calls++
	return 0
}

func TestMeasuringAMessageReadsNothingThatItRefersTo(t *testing.T) {
	var calls int
	c := counted{&calls}
	inMap := map[string]counted{"a": c}
	for _, msg := range []any{inMap, node{Any: inMap}, []counted{c}, node{Next: &node{Any: c}}, &node{Any: c}, &struct{ C counted }{c}} {
		require.Positive(t, new(overload.Sizes).Of(msg))
		require.Zero(t, calls, "%#v", msg)
	}
	new(overload.Sizes).OfOwned(node{Any: inMap})
	require.Zero(t, calls, "to iterate over a map while its owner writes to the map would end the process")
	new(overload.Sizes).Of(node{Any: c})
	require.Equal(t, 1, calls, "a value within the message belongs to the sender")
}

// The race detector fails this test if the account reads what the receiver writes.
func TestTheReceiverMayWriteToWhatAMessageRefersTo(t *testing.T) {
	counts, shared := map[int]string{}, &node{Names: make([]string, 100)}
	messages := []any{shared, node{Next: shared}, node{Any: counts}, node{Names: shared.Names}}
	names := shared.Names
	var receiver sync.WaitGroup
	receiver.Go(func() {
		for i := range 1000 {
			counts[i], names[i%100] = "a", "b"
			shared.Names, shared.Any = names[:50+i%50], i
		}
	})
	a := accountIn(&fakeMemory{}, 0)
	for i := range 1000 {
		_, fits := a.Charge(nil, messages[i%len(messages)], false)
		require.True(t, fits)
	}
	receiver.Wait()
}

func TestTheSizeOfACycleIsFinite(t *testing.T) {
	cycle := &node{Names: []string{"name"}}
	cycle.Next, cycle.Any = cycle, cycle
	require.Less(t, new(overload.Sizes).Of(cycle), int64(100))
	require.InDelta(t, 1<<20, new(overload.Sizes).OfOwned(cycle), 1<<20-1)
}

func TestOwnMessagesAreRecognizedByTheirDeclaration(t *testing.T) {
	for title, c := range map[string]struct {
		msg             any
		private, public bool
	}{
		"a type of an internal package":    {relay.Batch{}, true, true},
		"a public type":                    {actor.PoisonPill{}, false, true},
		"a carrier of an own message":      {relay.Item{Msg: relay.Result{}}, true, true},
		"a carrier of a program's message": {relay.Item{Msg: sized{}}, false, false},
		"a program's type":                 {&node{}, false, false},
		"a string":                         {"text", false, false},
		"nil":                              {nil, false, false},
	} {
		require.Equal(t, c.private, overload.IsOwn(c.msg, false), title)
		require.Equal(t, c.public, overload.IsOwn(c.msg, true), title)
	}
}

func TestAShapeKnowsOnlyItsOwnType(t *testing.T) {
	type pair struct{ A, B int64 }
	type other pair
	var sizes overload.Sizes
	shape := sizes.ShapeOf(pair{})
	require.EqualValues(t, overload.MessageOverhead+16, shape.FixedSizeOf(pair{1, 2}))
	for _, msg := range []any{other{}, &pair{}, nil} {
		require.Zero(t, shape.FixedSizeOf(msg))
	}
	require.Zero(t, sizes.ShapeOf(lookup{}).FixedSizeOf(lookup{}), "its size depends on its contents")
}
