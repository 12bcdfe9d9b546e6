package host

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

func TestStatesOutlastARepeatedGrantWithoutDelayingALeave(t *testing.T) {
	since, epoch := time.Unix(0, 0), actor.Epoch{Count: 1}
	whole := func(age time.Duration) time.Duration { return age }
	o := offers{byShard: map[uint32]offer{0: {epoch: epoch, since: since, timeout: warm.Timeout}}}
	require.True(t, o.OffersAny())

	o.expireOffers(since.Add(warm.Timeout-time.Millisecond), whole)
	require.True(t, o.OffersAny())

	o.expireOffers(since.Add(warm.Timeout+time.Second), whole)
	require.True(t, o.Offers(0, epoch))
	require.False(t, o.OffersAny())

	o.expireOffers(since.Add(offerKept), whole)
	require.False(t, o.Offers(0, epoch))
}

func TestAnOfferIsReportedOnlyUntilAnotherHostMayHaveRunItsShard(t *testing.T) {
	epoch := actor.Epoch{Count: 2}
	now := time.Unix(0, 0)
	fresh := offer{epoch: epoch, since: now, timeout: warm.Timeout}
	o := offers{byShard: map[uint32]offer{1: fresh, 2: fresh}}
	require.Empty(t, maps.Collect(o.OpenOffers(now.Add(warm.Timeout))), "the next host may have given up unnoticed")
	o.NoteHost(1, epoch)
	o.NoteHost(2, actor.Epoch{Count: 3})
	require.Equal(t, map[uint32]actor.Epoch{1: epoch}, maps.Collect(o.OpenOffers(now)))
	require.True(t, o.DoubtOffers())
	require.Empty(t, maps.Collect(o.OpenOffers(now)))
	require.True(t, o.Offers(2, epoch), "the host that the coordinator has sent can still fetch the states")
}
