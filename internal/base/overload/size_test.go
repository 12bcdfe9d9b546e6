package overload_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/relay"
)

type sized struct{ n int }

func (s sized) MessageSize() int { return s.n }

type node struct {
	Names  []string
	Next   *node
	Any    any
	hidden *node
}

func TestASizeIncludesWhatAValueHolds(t *testing.T) {
	type locked struct {
		sync.Mutex
		Data string
	}
	type lowerCase struct {
		body  []byte
		parts map[string][]byte
	}
	kB := strings.Repeat("x", 1000)
	large := &node{Names: []string{kB, kB}, Any: make([]int32, 250)}
	many := map[int]string{}
	for i := range 20_000 {
		many[i] = kB
	}
	for title, c := range map[string]struct {
		value any
		want  int
	}{
		"a pointer":                 {large, 3000},
		"an exported pointer only":  {node{Next: large, hidden: large}, 3000},
		"a map":                     {map[string]string{"a": kB}, 1000},
		"a large map":               {many, 20_000_000},
		"a long slice":              {slices.Repeat([]node{{Any: kB}}, 10_000), 10_000_000},
		"an array":                  {[3]string{kB, kB}, 2000},
		"unexported fields":         {lowerCase{[]byte(kB), map[string][]byte{"": []byte(kB)}}, 2000},
		"a method of a field":       {node{Any: &sized{7000}}, 7000},
		"a method":                  {sized{7000}, 7000},
		"a carrier of the runtime":  {actor.DeadLetter{Message: large}, 3000},
		"state behind a lock":       {&locked{Data: kB}, 0},
		"a method of a nil pointer": {(*sized)(nil), 0},
		"nil":                       {nil, 0},
	} {
		require.InDelta(t, c.want, new(overload.Sizes).Of(c.value), float64(300+c.want/10), title)
	}
}

func TestAValueThatManyMessagesPointToIsNotCountedForEach(t *testing.T) {
	var sizes overload.Sizes
	catalog := &node{Any: make([]byte, 1<<20)}
	var sum int64
	for range 1000 {
		sum += sizes.Of(node{Next: catalog})
	}
	require.InDelta(t, 8<<20, sum, 1<<20)
}

// To iterate over a map while its owner writes to the map would end the process.
func TestTheEntriesOfAMapBehindAPointerAreNotRead(t *testing.T) {
	inUse := map[string]panics{"a": {}}
	require.Positive(t, new(overload.Sizes).Of(&node{Any: inUse}))
	require.Positive(t, new(overload.Sizes).Of(&struct{ Entries map[string]panics }{inUse}))
	require.Panics(t, func() { new(overload.Sizes).Of(node{Any: inUse}) })
}

type panics struct{}

func (panics) MessageSize() int { panic("the entry was read") }

func TestTheSizeOfACycleIsFinite(t *testing.T) {
	cycle := &node{Names: []string{"name"}}
	cycle.Next, cycle.Any = cycle, cycle
	within := map[string]any{}
	within["a"], within["b"] = within, within
	for _, value := range []any{cycle, within} {
		require.InDelta(t, 1<<20, new(overload.Sizes).Of(value), 1<<20-1)
	}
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
