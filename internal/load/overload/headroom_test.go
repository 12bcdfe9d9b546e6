package overload

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func runtimeLimit() int64 { return debug.SetMemoryLimit(-1) }

func TestHeadroomLastsUntilTheLastRelease(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(30 << 30))
	ReserveHeadroom()
	ReserveHeadroom()
	ReleaseHeadroom()
	require.Equal(t, int64(20<<30), runtimeLimit())
	require.Equal(t, int64(30<<30), MemoryLimit())
	ReleaseHeadroom()
	require.Equal(t, int64(30<<30), runtimeLimit())
}

func TestHeadroomAdoptsTheLimitThatTheProgramSets(t *testing.T) {
	defer debug.SetMemoryLimit(runtimeLimit())
	for declared, lowered := range map[int64]int64{60 << 30: 40 << 30, math.MaxInt64: math.MaxInt64, 1 << 10: 1 << 10} {
		debug.SetMemoryLimit(30 << 30)
		l := softLimit{meter: NewMemoryMeter()} // the test reports the collections
		l.reserve()
		debug.SetMemoryLimit(declared)
		require.True(t, l.noteCollection())
		require.Equal(t, lowered, runtimeLimit())
		l.release()
		require.Equal(t, declared, runtimeLimit())
		require.False(t, l.noteCollection())
	}
}

func TestAProgramCanSaveAndRestoreALoweredLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(30 << 30))
	l := softLimit{meter: NewMemoryMeter()}
	l.reserve()
	saved := debug.SetMemoryLimit(90 << 30)
	l.noteCollection()
	debug.SetMemoryLimit(saved)
	l.release()
	require.Equal(t, int64(30<<30), runtimeLimit())
}

func TestHeadroomAllowsForAFragmentedHeap(t *testing.T) {
	const spans = 96 << 20
	objects := make([]*[1024]byte, spans/1024)
	for i := range objects {
		objects[i] = new([1024]byte)
	}
	for i := 0; i < len(objects); i += 2 {
		objects[i] = nil
	}
	runtime.GC()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(128 << 20))
	l := softLimit{meter: NewMemoryMeter()}
	l.reserve()
	defer l.release()
	require.Greater(t, runtimeLimit(), int64(spans))
	runtime.KeepAlive(objects)
}
