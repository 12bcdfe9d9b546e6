package actor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

func TestTraitsOfReturnsTheDeclaredTraitsOrZero(t *testing.T) {
	require.True(t, access.Direct.TraitsOf(GetProgress{}).ReadOnly)
	require.True(t, access.Direct.TraitsOf(actor.WithTrace(GetProgress{}, "trace")).ReadOnly)
	require.Zero(t, access.Direct.TraitsOf("undeclared"))
	require.Zero(t, access.Direct.TraitsOf((*GetProgress)(nil)), "the method panics")
}
