package persistence_test

import (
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
