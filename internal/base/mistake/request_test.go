package mistake

import (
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
