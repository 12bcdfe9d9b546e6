package actor

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// The limits are size classes of Go's allocator, so exceeding one by a single word costs 16 or 32
// bytes.
func TestActorsAndAsksStaySmall(t *testing.T) {
	for typ, most := range map[reflect.Type]uintptr{
		reflect.TypeFor[cell](): 288, reflect.TypeFor[extras](): 352, reflect.TypeFor[rareExtras](): 112, reflect.TypeFor[reply](): 208,
	} {
		require.LessOrEqual(t, typ.Size(), most, "%v", typ)
	}
}

func TestSendersAndConsumerHaveACacheLineEach(t *testing.T) {
	typ := reflect.TypeFor[buffer]()
	out, _ := typ.FieldByName("out")
	if typ.Align() == 8 { // the layout is made for 64-bit processors
		require.Equal(t, [2]uintptr{64, 128}, [2]uintptr{out.Offset, typ.Size()})
	}
}
