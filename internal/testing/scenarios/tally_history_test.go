package scenarios_test

import (
	"math"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// history is what clients saw of one tally: every operation, with the period of time in which it
// must have happened.
type history []porcupine.Operation

// tallyModel is the sequential specification of a tally. The input of an operation is the value added,
// or 0 for a look. The output is the resulting state.
var tallyModel = porcupine.Model{
	Init: func() any { return tally{}.result() },
	Step: func(state, input, output any) (bool, any) {
		s := state.(result)
		if op := input.(uint64); op != 0 {
			s = result{Len: s.Len + 1, Hash: tally{Hash: s.Hash}.with(op).Hash}
		}
		return s == output.(result), s
	},
}

// linearizable reports whether the history respects real time: as if each operation
// had happened at one instant between its beginning and its end.
func (h history) linearizable() bool { return porcupine.CheckOperations(tallyModel, h) }

// never is the end of an operation without an answer.
const never = time.Duration(math.MaxInt64)

func (h *history) add(op uint64, from, to time.Duration, r result) {
	*h = append(*h, porcupine.Operation{Input: op, Call: int64(from), Output: r, Return: int64(to)})
}

func TestHistoriesAreCheckedForRealTime(t *testing.T) {
	one := tally{}.with(7)
	two := one.with(8)
	var h history
	h.add(7, 0, 10, one.result())
	h.add(8, 20, never, two.result())
	h.add(0, 30, 40, one.result())
	h.add(0, 35, 60, two.result())
	require.True(t, h.linearizable(), "an operation without an answer may have happened at any time after it began")
	stale := append(history{}, h...)
	stale.add(0, 70, 80, one.result())
	require.False(t, stale.linearizable(), "an earlier answer contains the second operation")
	early := append(history{}, h...)
	early.add(0, 11, 19, two.result())
	require.False(t, early.linearizable(), "an answer contains an operation that had not begun")
	lost := append(history{}, h...)
	lost.add(0, 11, 19, tally{}.result())
	require.False(t, lost.linearizable(), "an answer lacks an operation that had ended")
}
