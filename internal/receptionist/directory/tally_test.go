package directory

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Publishers occupy slots, send and finish in a random order, and the link loses some publications.
// The model knows each publication by its number. An arrival must reveal a loss exactly if a send
// that had finished before this one began has been lost, and no earlier arrival has revealed that.
func TestStampsRevealExactlyTheEarlierLosses(t *testing.T) {
	type send struct {
		stamp      Stamp
		lostBefore int // number of lost publications when the send began
		sent, lost bool
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		sender := sendCount{tally: Tally{Series: 1}}
		var receiver arrivals
		var running []*send
		lost, revealed := 0, 0
		arrive := func(s *send) {
			var missed bool
			receiver, missed = receiver.step(&s.stamp)
			require.Equal(t, s.lostBefore > revealed, missed, "seed %d", seed)
			revealed = max(revealed, s.lostBefore)
			again, missed := receiver.step(&s.stamp)
			require.False(t, missed)
			require.Equal(t, receiver, again)
		}
		for range 300 {
			if len(running) == 0 || random.IntN(5) < 2 {
				slot, ok := sender.occupy()
				require.Equal(t, len(running) < Slots-1, ok)
				if ok {
					running = append(running, &send{stamp: Stamp{Tally: sender.tally, Slot: slot}, lostBefore: lost})
				}
				continue
			}
			at := random.IntN(len(running))
			switch s := running[at]; {
			case s.sent || random.IntN(10) == 0: // it has finished, or has found the connection full
				sender.vacate(s.stamp.Slot, s.sent)
				running = slices.Delete(running, at, at+1)
				if s.lost {
					lost++
				}
			case random.IntN(20) == 0:
				s.sent, s.lost = true, true
			default:
				s.sent = true
				arrive(s)
			}
		}
		arrive(&send{stamp: Stamp{Tally: sender.report(true)}, lostBefore: lost})
		require.Equal(t, len(running) == 0, receiver.Final, "a send in progress isn't counted yet")
	}
}

func TestANewSeriesCountsFromZero(t *testing.T) {
	old := Stamp{Tally: Tally{Series: 1, Counts: [Slots]uint64{unsent: 5}}}
	a, _ := arrivals{}.step(&old)
	a, missed := a.step(&Stamp{Tally: Tally{Series: 2, Counts: [Slots]uint64{unsent: 1}}})
	require.True(t, missed)
	_, missed = a.step(&old)
	require.False(t, missed)
}

func TestAPublicationIsPastOnceAReportOfALaterLossHasOvertakenIt(t *testing.T) {
	stamp := func(series, lost uint64) *Stamp {
		return &Stamp{Tally: Tally{Series: series, Counts: [Slots]uint64{unsent: lost}}}
	}
	a, _ := arrivals{}.step(stamp(2, 1))
	require.True(t, a.isPast(stamp(2, 0)))
	require.True(t, a.isPast(stamp(1, 5)))
	require.False(t, a.isPast(stamp(2, 1)))
	require.False(t, a.isPast(stamp(3, 0)))
}
