package actor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestTraitsOfReturnsTheDeclaredTraitsOrZero(t *testing.T) {
	require.True(t, actor.TraitsOf(GetProgress{}).ReadOnly)
	require.True(t, actor.TraitsOf(actor.WithTrace(GetProgress{}, "trace")).ReadOnly)
	require.Zero(t, actor.TraitsOf("undeclared"))
	require.Zero(t, actor.TraitsOf((*GetProgress)(nil)), "the method panics")
}
