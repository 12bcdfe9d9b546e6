package deliveries_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// parcel is like a delivery.Delivery.
type parcel struct{ attempt *deliveries.Attempt }

type chain struct {
	next   *chain
	parcel parcel
}

func TestFindReachesADeliveryHoweverACommandHoldsIt(t *testing.T) {
	for _, toEntity := range []bool{false, true} {
		stream := deliveries.NewStream(deliveries.Producer{Incarnation: 1}, actor.PID{}, toEntity, nil)
		wanted, other := parcel{stream.NewAttempt(1)}, parcel{stream.NewAttempt(2)}
		key, number := wanted.attempt.CommandID()
		_, origin := journals.SplitKey(key)
		var finder deliveries.Finder
		loop := &chain{}
		loop.next = loop
		for _, command := range []any{
			wanted, &wanted, struct{ parcel }{wanted}, struct{ *parcel }{&wanted}, struct{ a, b parcel }{wanted, wanted},
			struct{ absent, present *parcel }{nil, &wanted}, &chain{next: &chain{parcel: wanted}},
			struct{ held any }{&wanted}, struct{ batch []parcel }{[]parcel{wanted, wanted}}, struct{ batch [1]any }{[1]any{wanted}},
		} {
			found, several := finder.Find(command, origin, number)
			require.Same(t, wanted.attempt, found, "%T", command)
			require.False(t, several, "%T", command)
		}
		for _, command := range []any{key, other, parcel{}, (*parcel)(nil), chain{}, struct{ held any }{}, loop} {
			found, _ := finder.Find(command, origin, number)
			require.Nil(t, found, "%T", command)
		}
		_, several := finder.Find([]parcel{{}, wanted, other}, origin, number)
		require.True(t, several)
	}
}

func TestAttemptsShareTheirAllocations(t *testing.T) {
	stream := deliveries.NewStream(deliveries.Producer{}, actor.PID{}, false, nil)
	require.Zero(t, testing.AllocsPerRun(1000, func() { stream.NewAttempt(1) }))
}

// Entities store these keys and origins, so a redelivery must have the same ones in every later release.
func TestTheIDsOfDeliveriesAreStable(t *testing.T) {
	for _, c := range []struct {
		source   string
		toEntity bool
		key      string
		number   uint64
	}{
		{"till", false, "till/7\x1ftroupe:6400000000000007", 0},
		{"", false, "troupe.delivery\x1ftroupe:7600000000000107", 0},
		{"till", true, "till\x1ftroupe:64b0c44298fc1c14", 7},
		{"", true, "troupe.delivery\x1ftroupe:76e06038fb18a7cf", 7},
	} {
		stream := deliveries.NewStream(deliveries.Producer{Source: c.source, Incarnation: 256}, actor.PID{}, c.toEntity, nil)
		key, number := stream.NewAttempt(7).CommandID()
		require.Equal(t, c.key, key)
		require.Equal(t, c.number, number)
	}
}
