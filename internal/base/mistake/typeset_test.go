package mistake

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestATypeIsNewOnceAlsoBeyondTheSlots(t *testing.T) {
	var set TypeSet
	for _, wantNew := range []bool{true, false} {
		for n := range len(set.slots) {
			variable := reflect.New(reflect.ArrayOf(n, reflect.TypeFor[byte]())).Interface()
			require.Equal(t, wantNew, set.AddStatic(variable, 0))
			require.Equal(t, wantNew, set.AddDynamic(&variable, 0))
			require.Equal(t, wantNew, set.AddDynamic(&variable, 1))
		}
	}
}

func TestADynamicTypeIsThatOfTheCurrentValue(t *testing.T) {
	var set TypeSet
	var variable fmt.Stringer
	require.False(t, set.AddDynamic(&variable, 0), "nil")
	variable = time.Second
	require.True(t, set.AddDynamic(&variable, 0))
	variable = time.Minute
	require.False(t, set.AddDynamic(&variable, 0))
	require.True(t, set.HasDynamic(&variable, 0))
	require.False(t, set.HasDynamic(&variable, 1))
	variable = time.May
	require.False(t, set.HasDynamic(&variable, 0))
	require.True(t, set.AddDynamic(&variable, 0))
}
