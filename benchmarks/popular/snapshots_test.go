package popular_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// BenchmarkSnapshotPause measures the encoding of a poll's state, during which its entity handles no
// commands. The voters' ids are as long as UUIDs.
func BenchmarkSnapshotPause(b *testing.B) {
	type poll struct{ Ballots map[string]string }
	registry := codec.NewRegistry()
	require.NoError(b, codec.Register[poll](registry, "bench.Poll.v1", codec.MaxSize(persistence.SnapshotMax)))
	for _, voters := range []int{23_000, 230_000, 1_400_000} {
		b.Run(fmt.Sprint("voters=", voters), func(b *testing.B) {
			defer load.WatchBenchmark(b)()
			state := poll{Ballots: map[string]string{}}
			for voter := range uint64(voters) {
				state.Ballots[fmt.Sprintf("%016x-%019d", voter*0x9e3779b97f4a7c15, voter)] = "pizza"
			}
			var payload []byte
			for b.Loop() {
				var err error
				_, payload, err = registry.Encode(codec.Scope{Registry: registry}, nil, state)
				require.NoError(b, err)
			}
			b.ReportMetric(float64(len(payload))/1e6, "MB")
		})
	}
}
