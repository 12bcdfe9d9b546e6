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
