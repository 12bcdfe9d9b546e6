package actors_test

import (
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
	require.Zero(t, testing.AllocsPerRun(100, func() { same = same && mistake.IsCurrent(current, m) }))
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
	require.True(t, mistake.IsCurrent(struct{}{}, struct{}{}))
	require.True(t, mistake.IsCurrent(word{1000}, word{1000}))
	require.False(t, mistake.IsCurrent(word{1000}, word{1001}))
	require.True(t, mistake.IsCurrent(handler{}, handler{}))
	require.False(t, mistake.IsCurrent(pointer{}, pointer{new(1)}))
	require.True(t, mistake.IsCurrent(wide{1, "aa", []int{1}}, wide{1, strings.Repeat("a", 2), []int{1}}), "equal, but in other memory")
	require.False(t, mistake.IsCurrent(wide{1, "a", nil}, wide{1, "a", 0}))
	require.False(t, mistake.IsCurrent(nil, word{}))
}
