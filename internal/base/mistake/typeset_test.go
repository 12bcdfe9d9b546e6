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
			require.Equal(t, wantNew, set.AddStatic(variable, false))
			require.Equal(t, wantNew, set.AddDynamic(&variable, false))
			require.Equal(t, wantNew, set.AddDynamic(&variable, true))
		}
	}
}

func TestADynamicTypeIsThatOfTheCurrentValue(t *testing.T) {
	var set TypeSet
	var variable fmt.Stringer
	require.False(t, set.AddDynamic(&variable, false), "nil")
	variable = time.Second
	require.True(t, set.AddDynamic(&variable, false))
	variable = time.Minute
	require.False(t, set.AddDynamic(&variable, false))
	variable = time.May
	require.True(t, set.AddDynamic(&variable, false))
}
