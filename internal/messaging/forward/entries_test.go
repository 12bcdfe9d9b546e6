package forward

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

type number int

func (n number) Parts() (any, actor.PID) { return n, actor.PID{} }

func TestAnEvictionDoesNotMoveALongBacklog(t *testing.T) {
	sys, err := actor.NewSystem("test", actor.Config{})
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	q := New(Config[number]{System: sys, Max: 2, Evict: true, Drop: func(number, actor.DropReason) error { return nil }})
	q.entries = make([]entry[number], 0, 100)
	for n := range number(5) {
		q.Inherit(n)
	}
	first := &q.entries[0]

	for n := number(5); n < 10; n++ {
		_, err = q.Push(n, false)
		require.NoError(t, err)
	}
	require.Equal(t, []number{0, 1, 2, 3, 4, 8, 9}, q.Messages())
	require.Same(t, first, &q.entries[0], "each eviction has taken time in proportion to the backlog")
}
