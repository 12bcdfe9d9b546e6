package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

func TestStatesOutlastARepeatedGrantWithoutDelayingALeave(t *testing.T) {
	since, epoch := time.Unix(0, 0), actor.Epoch{Count: 1}
	o := offers{byShard: map[uint32]offer{0: {epoch: epoch, since: since, timeout: warm.Timeout}}}
	require.True(t, o.OffersAny())

	o.expireOffers(since.Add(warm.Timeout - time.Millisecond))
	require.True(t, o.OffersAny())

	o.expireOffers(since.Add(warm.Timeout + time.Second))
	require.True(t, o.Offers(0, epoch))
	require.False(t, o.OffersAny())

	o.expireOffers(since.Add(offerKept))
	require.False(t, o.Offers(0, epoch))
}
