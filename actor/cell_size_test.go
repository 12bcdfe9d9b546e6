package actor

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// The limits are size classes of Go's allocator: one more word costs 16 or 32 bytes.
func TestActorsAndAsksStaySmall(t *testing.T) {
	for typ, most := range map[reflect.Type]uintptr{reflect.TypeFor[cell](): 352, reflect.TypeFor[extras](): 352, reflect.TypeFor[reply](): 176} {
		require.LessOrEqual(t, typ.Size(), most, "%v", typ)
	}
}
