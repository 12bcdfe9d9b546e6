package persistence_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
)

// Tests of a behaviour may compare the result of Decide with an effect.
func TestAnEffectWithoutEventsEqualsNone(t *testing.T) {
	var effects persistence.Effects[purse, event]
	require.Equal(t, effects.None(), effects.Persist())
	mapped := persistence.MapEffect(effects.None(), func(s purse) purse { return s }, func(e event) event { return e })
	require.Equal(t, effects.None(), mapped)
}

func TestEffectsThatExtendTheSameEffectStayApart(t *testing.T) {
	var base persistence.Effect[purse, event]
	var want []persistence.Message
	for i := range 100 {
		next, other := persistence.Message{ID: fmt.Sprint(i)}, persistence.Message{ID: "other"}
		first, second := base.Send(next), base.Send(other)
		if i%10 == 0 { // continue with an effect that had to copy
			first = base.Send(next)
		}
		require.Equal(t, want, base.Messages())
		require.Equal(t, append(slices.Clip(want), other), second.Messages())
		base, want = first, append(want, next)
	}
	require.Equal(t, persistence.Effect[purse, event]{}.Send(want...), base)
}

func TestSendingInALoopDoesNotCopyTheEarlierMessagesEachTime(t *testing.T) {
	const count = 5000
	allocations := testing.AllocsPerRun(3, func() {
		var effect persistence.Effect[purse, event]
		for range count {
			effect = effect.Send(persistence.Message{ID: "id"})
		}
	})
	require.Less(t, allocations, 1.5*count, "each message needs one allocation, and a copy of the list would be a second")
}
