package doubling

import (
	"time"

	"github.com/cenkalti/backoff/v7"
)

// Pause returns first doubled n times, but at most longest. If longest is less than first, it returns
// first. It returns 0 if first isn't positive, and treats a negative n as 0.
func Pause(first, longest time.Duration, n int) time.Duration {
	if first <= 0 {
		return 0
	}
	// RandomizationFactor must stay 0, because the library's random source ignores the simulator's seed.
	pauses := backoff.ExponentialBackOff{InitialInterval: first, MaxInterval: max(first, longest), Multiplier: 2}
	pause := pauses.NextBackOff()
	for ; n > 0 && pause < longest; n-- {
		pause = pauses.NextBackOff()
	}
	return pause
}
