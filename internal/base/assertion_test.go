package base_test

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/assertion"
)

// These types have methods, and differ in how an interface holds their values.
type (
	emptyStringer   struct{}
	pointerStringer struct{ text *string } // the interface holds the pointer itself
	largeStringer   struct{ texts [9]string }
	funcStringer    func() string
)

func (emptyStringer) String() string     { return "empty" }
func (p pointerStringer) String() string { return *p.text }
func (l largeStringer) String() string   { return l.texts[8] }
func (l largeStringer) Error() string    { return "error " + l.texts[8] }
func (f funcStringer) String() string    { return f() }

// valuesOfManyKinds returns values whose contents depend on text.
func valuesOfManyKinds(text string) []any {
	builder := &strings.Builder{}
	builder.WriteString(text)
	return []any{
		nil, len(text), text, [2]int{1, len(text)}, (*int)(nil), time.Duration(len(text)), builder, errors.New(text), emptyStringer{},
		pointerStringer{&text}, largeStringer{[9]string{8: text}}, &largeStringer{[9]string{8: text}}, funcStringer(func() string { return text }),
	}
}

// checkAssertion compares the cached assertion of v to T with the ordinary one. describe calls the
// methods of the result, because only a call notices a wrong method table.
func checkAssertion[T any](t *testing.T, cache *assertion.Cache, v any, describe func(T) string) {
	assertion.Learn[T](cache, v)
	got, recalled := assertion.Recall[T](cache, v)
	if !recalled { // another pair of types may have the slot
		assert.Zero(t, got)
		return
	}
	if want, ok := v.(T); assert.True(t, ok, "%T is no %v", v, reflect.TypeFor[T]()) {
		assert.Equal(t, reflect.TypeOf(want), reflect.TypeOf(got))
		assert.Equal(t, describe(want), describe(got))
	}
}

func TestAnEmptyCacheLearnsEveryTypeThatImplementsTheInterface(t *testing.T) {
	learnt := 0
	for i, v := range valuesOfManyKinds("first") {
		var cache assertion.Cache
		assertion.Learn[fmt.Stringer](&cache, v)
		later := valuesOfManyKinds("later")[i]
		want, ok := later.(fmt.Stringer)
		got, recalled := assertion.Recall[fmt.Stringer](&cache, later)
		require.Equal(t, ok, recalled, "%T", v)
		if ok {
			learnt++
			require.Equal(t, want.String(), got.String())
		}
	}
	require.Equal(t, 7, learnt)
}

func TestACachedAssertionEqualsAnOrdinaryOne(t *testing.T) {
	type namedAny interface{}
	var cache assertion.Cache
	var all sync.WaitGroup
	for g := range 4 {
		all.Go(func() {
			for round := range 3 { // the first round fills the cache
				for _, v := range valuesOfManyKinds(strings.Repeat("x", 10*g+round)) {
					checkAssertion(t, &cache, v, fmt.Stringer.String)
					checkAssertion(t, &cache, v, error.Error)
					checkAssertion(t, &cache, v, func(w io.Writer) string { return fmt.Sprintf("%p", w) })
					checkAssertion(t, &cache, v, func(a any) string { return fmt.Sprint(a) })
					checkAssertion(t, &cache, v, func(a namedAny) string { return fmt.Sprint(a) })
					checkAssertion(t, &cache, v, func(s string) string { return s }) // as long as an interface
					checkAssertion(t, &cache, v, func(a [2]int) string { return fmt.Sprint(a) })
					checkAssertion(t, &cache, v, largeStringer.String)
				}
				runtime.GC()
			}
		})
	}
	all.Wait()
}

func TestTypesThatShareASlotOfTheCacheAreNotConfused(t *testing.T) {
	type namedAny interface{} // every type implements it, so reflection can supply the types
	var cache assertion.Cache
	for range 2 {
		for n := range 2000 { // more types than slots
			v := reflect.Zero(reflect.ArrayOf(n, reflect.TypeFor[byte]())).Interface()
			checkAssertion(t, &cache, v, func(a namedAny) string { return fmt.Sprintf("%T", a) })
			checkAssertion(t, &cache, v, error.Error)
		}
	}
}

func TestOnlyAssertionsToInterfacesAreCached(t *testing.T) {
	require.True(t, assertion.Helps[error]())
	require.False(t, assertion.Helps[any]())
	require.False(t, assertion.Helps[string]())
	require.False(t, assertion.Helps[*int]())
}
