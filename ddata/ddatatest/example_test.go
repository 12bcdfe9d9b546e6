package ddatatest_test

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/ddatatest"
)

// readings has the highest temperature that was measured in each room.
type readings struct{ Highest map[string]int }

// with adds a measurement. It returns the updated readings, and a delta that contains only the new
// measurement.
func (r readings) with(room string, degrees int) (next, delta readings) {
	delta = readings{map[string]int{room: degrees}}
	return r.Merge(delta), delta
}

// Merge implements ddata.Merger.
func (r readings) Merge(o readings) readings {
	if len(r.Highest) == 0 {
		return o
	}
	merged := maps.Clone(r.Highest)
	for room, degrees := range o.Highest {
		if was, ok := merged[room]; !ok || degrees > was {
			merged[room] = degrees
		}
	}
	return readings{merged}
}

func registry(t testing.TB) *codec.Registry {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[readings](reg, "example.Readings.v1"))
	return reg
}

func TestReadingsObeyTheMergeLaws(t *testing.T) {
	ddatatest.Laws(t, registry(t), func(random *rand.Rand, _ int, r readings) (next, delta readings) {
		return r.with([]string{"kitchen", "hall"}[random.IntN(2)], random.IntN(40)-10)
	})
}

// This test checks that a type merges correctly, so that it can be replicated as a ddata.Custom.
func ExampleLaws() {
	_ = func(t *testing.T) {
		reg := codec.NewRegistry()
		if err := codec.Register[readings](reg, "example.Readings.v1"); err != nil {
			t.Fatal(err)
		}
		ddatatest.Laws(t, reg, func(random *rand.Rand, _ int, r readings) (next, delta readings) {
			return r.with([]string{"kitchen", "hall"}[random.IntN(2)], random.IntN(40)-10)
		})
	}
}
