package actors_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/actors/mistake"
)

// Every typed reply is checked, so the check must not move the request to the heap.
func TestIsCurrentAllocatesNothing(t *testing.T) {
	type request struct {
		Name  string
		Lines []int
		Extra any
	}
	m := request{"ada", []int{1}, 7}
	var current any = m
	same := true
	var reporter mistake.Reporter
	require.Zero(t, testing.AllocsPerRun(100, func() { same = same && reporter.IsCurrent(current, m) }))
	require.True(t, same)
}

func TestIsCurrentTellsCopiesFromOtherValuesOfAnySize(t *testing.T) {
	type (
		word    struct{ N int32 }
		handler struct{ F func() }
		pointer struct{ P *int }
		wide    struct {
			N     int
			Text  string
			Extra any
		}
	)
	require.True(t, new(mistake.Reporter).IsCurrent(struct{}{}, struct{}{}))
	require.True(t, new(mistake.Reporter).IsCurrent(word{1000}, word{1000}))
	require.False(t, new(mistake.Reporter).IsCurrent(word{1000}, word{1001}))
	require.True(t, new(mistake.Reporter).IsCurrent(handler{}, handler{}))
	require.False(t, new(mistake.Reporter).IsCurrent(pointer{}, pointer{new(1)}))
	require.True(t, new(mistake.Reporter).IsCurrent(wide{1, "aa", []int{1}}, wide{1, strings.Repeat("a", 2), []int{1}}), "equal, but in other memory")
	require.False(t, new(mistake.Reporter).IsCurrent(wide{1, "a", nil}, wide{1, "a", 0}))
	require.False(t, new(mistake.Reporter).IsCurrent(nil, word{}))
}

func TestIgnoredFieldsDoNotDistinguishRequests(t *testing.T) {
	type stamp struct{ At int }
	type request struct {
		stamp
		N int
	}
	var reporter mistake.Reporter
	require.False(t, reporter.IsCurrent(request{N: 1}, request{stamp{7}, 1}))
	reporter.IgnoreFieldsOf(reflect.TypeFor[stamp]())
	require.True(t, reporter.IsCurrent(request{N: 1}, request{stamp{7}, 1}))
	require.False(t, reporter.IsCurrent(request{N: 2}, request{stamp{7}, 1}))
}
