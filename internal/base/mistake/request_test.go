package mistake

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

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
	require.Zero(t, testing.AllocsPerRun(100, func() { same = same && IsCurrent(current, m) }))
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
	require.True(t, IsCurrent(struct{}{}, struct{}{}))
	require.True(t, IsCurrent(word{1000}, word{1000}))
	require.False(t, IsCurrent(word{1000}, word{1001}))
	require.True(t, IsCurrent(handler{}, handler{}))
	require.False(t, IsCurrent(pointer{}, pointer{new(1)}))
	require.True(t, IsCurrent(wide{1, "aa", []int{1}}, wide{1, strings.Repeat("a", 2), []int{1}}), "equal, but in other memory")
	require.False(t, IsCurrent(wide{1, "a", nil}, wide{1, "a", 0}))
	require.False(t, IsCurrent(nil, word{}))
}
