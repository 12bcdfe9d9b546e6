package remote

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

func TestTooManyUndecodableMessagesThrottleAPeerForLongerEachTime(t *testing.T) {
	type deed struct {
		after time.Duration
		uid   uint64
		count int           // number of undecodable messages that arrive at once
		wait  time.Duration // the resulting penalty, or 0 for none
	}
	const one, other = 7, 8
	for title, deeds := range map[string][]deed{
		"a hundred a second, without end":        {{0, one, 100, 0}, {time.Second, one, 100, 0}, {time.Second, one, 100, 0}},
		"one more":                               {{0, one, 101, time.Second}},
		"one more within the second":             {{0, one, 100, 0}, {500 * time.Millisecond, one, 50, 0}, {0, one, 1, time.Second}},
		"longer each time":                       {{0, one, 101, time.Second}, {2 * time.Second, one, 101, 2 * time.Second}, {3 * time.Second, one, 101, 4 * time.Second}},
		"a minute of good conduct":               {{0, one, 101, time.Second}, {time.Second, one, 101, 2 * time.Second}, {62 * time.Second, one, 101, time.Second}},
		"almost a minute":                        {{0, one, 101, time.Second}, {time.Second + 59*time.Second, one, 101, 2 * time.Second}},
		"another incarnation starts over":        {{0, one, 101, time.Second}, {time.Second, one, 101, 2 * time.Second}, {0, other, 100, 0}, {0, other, 1, time.Second}},
		"messages of the one before don't count": {{0, one, 100, 0}, {0, other, 1, 0}, {0, other, 99, 0}, {0, other, 1, time.Second}},
	} {
		t.Run(title, func(t *testing.T) {
			c, now := undecodableQuota{}, time.Unix(1000, 0)
			for k, d := range deeds {
				now = now.Add(d.after)
				for n := range d.count {
					wait, over := c.take(now, d.uid)
					require.Equal(t, d.wait > 0 && n == d.count-1, over, "deed %d, message %d", k, n)
					if over {
						require.Equal(t, d.wait, wait, "deed %d", k)
						require.True(t, c.isThrottled(now.Add(wait-1), d.uid))
						require.False(t, c.isThrottled(now.Add(wait), d.uid))
						require.False(t, c.isThrottled(now, d.uid+1), "its successor is let in")
					}
				}
			}
		})
	}
	c, now := undecodableQuota{}, time.Unix(1000, 0)
	var longest time.Duration
	for range 20 {
		for range maxUndecodable + 1 {
			longest, _ = c.take(now, one)
		}
		now = c.until
	}
	require.Equal(t, maxThrottle, longest)
}

func TestGarbageIsCountedByLane(t *testing.T) {
	var c undecodableQuotas
	now := time.Unix(1000, 0)
	require.False(t, c.isThrottled(now, 7, proto.LaneOrdinary))
	for range maxUndecodable + 1 {
		c.take(now, 7, proto.LaneOrdinary)
	}
	require.True(t, c.isThrottled(now, 7, proto.LaneOrdinary))
	require.False(t, c.isThrottled(now, 7, proto.LaneControl), "heartbeats have done nothing wrong")
}

func TestUnknownTypesAreNoEvidence(t *testing.T) {
	d := &delivery{} // any other kind of error would need the fields to be set
	for range 10 * maxUndecodable {
		require.NoError(t, d.countUndecodable(fmt.Errorf("inside: %w", &codec.UnregisteredError{Name: "x"})))
	}
}
