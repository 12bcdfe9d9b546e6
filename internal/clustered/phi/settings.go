package phi

import (
	"fmt"
	"math"
	"time"
)

// Settings control how quickly a peer is suspected. The zero value suits the members of
// one cluster: a peer becomes unavailable about 4.5 seconds after its last heartbeat.
type Settings struct {
	// Threshold is the level of suspicion (no unit) at which a peer becomes unavailable.
	// Default 8. With a higher value, fewer live peers are suspected and dead ones are
	// detected a little later; 12 suits noisy virtual machines.
	Threshold float64
	// Samples is the number of recent heartbeat intervals from which the detector computes its
	// statistics. Default 1000, at most 65536. With a higher value, the detector adapts more
	// slowly. Each sample needs 8 bytes.
	Samples int
	// MinStdDeviation is the minimum standard deviation assumed. Default 100 ms. A higher
	// value gives a very regular peer more leeway; with a lower one, a single late
	// heartbeat is enough to suspect such a peer.
	MinStdDeviation time.Duration
	// AcceptablePause is the silence allowed on top of the mean interval, for instance for
	// a garbage collection or a stalled machine. Default 3 s; negative: none. A higher
	// value delays the detection of dead peers by exactly that much.
	AcceptablePause time.Duration
	// FirstEstimate is the interval expected until two heartbeats have been seen. Default
	// 1 s; set it to the interval of the heartbeats. With a higher value, peers that die
	// right after their first heartbeat are detected later.
	FirstEstimate time.Duration
	// Jitter limits how much one heartbeat interval affects the detector's statistics. Each
	// interval is clamped between FirstEstimate and FirstEstimate plus Jitter, because longer
	// intervals are pauses, which AcceptablePause covers, and shorter ones follow a pause. Default
	// 0: no limit. Set it if the heartbeat interval is known, and several detectors should suspect
	// a peer at the same time regardless of their histories.
	Jitter time.Duration
	// Fixed makes a [Registry] use [Deadline] detectors: a peer is unavailable after
	// FirstEstimate plus AcceptablePause without a heartbeat, whatever its rhythm.
	Fixed bool
}

const (
	maxSamples = 1 << 16
	// maxInterval is the longest recorded heartbeat interval, in nanoseconds (39 hours). It keeps
	// the sums of a window from overflowing.
	maxInterval = 1<<47 - 1
)

func (s Settings) threshold() float64 {
	if s.Threshold == 0 {
		return 8
	}
	return s.Threshold
}

func (s Settings) samples() int {
	if s.Samples == 0 {
		return 1000
	}
	return s.Samples
}

func (s Settings) minStdDeviation() time.Duration {
	if s.MinStdDeviation == 0 {
		return 100 * time.Millisecond
	}
	return s.MinStdDeviation
}

func (s Settings) acceptablePause() time.Duration {
	switch {
	case s.AcceptablePause == 0:
		return 3 * time.Second
	case s.AcceptablePause < 0:
		return 0
	default:
		return s.AcceptablePause
	}
}

func (s Settings) firstEstimate() time.Duration {
	if s.FirstEstimate == 0 {
		return time.Second
	}
	return s.FirstEstimate
}

// clampInterval limits a measured heartbeat interval to the range that [Settings.Jitter] allows.
func (s Settings) clampInterval(interval time.Duration) time.Duration {
	if s.Jitter <= 0 {
		return interval
	}
	return min(max(interval, s.firstEstimate()), s.firstEstimate()+s.Jitter)
}

// Validate returns an error if a field is out of range. A detector made from such settings
// uses the default for that field.
func (s Settings) Validate() error {
	switch {
	case math.IsNaN(s.Threshold) || math.IsInf(s.Threshold, 0) || s.Threshold < 0:
		return fmt.Errorf("failure detector: Threshold %v: want a number above 0 (0 for the default, 8)", s.Threshold)
	case s.Samples < 0 || s.Samples > maxSamples || s.Samples == 1:
		return fmt.Errorf("failure detector: Samples %d: want 2 to %d (0 for the default, 1000)", s.Samples, maxSamples)
	case s.MinStdDeviation < 0:
		return fmt.Errorf("failure detector: MinStdDeviation %v: want more than 0 (0 for the default, 100ms)", s.MinStdDeviation)
	case s.Jitter < 0:
		return fmt.Errorf("failure detector: Jitter %v: want more than 0 (0 for no bound)", s.Jitter)
	case s.FirstEstimate < 0 || s.FirstEstimate > maxInterval/2:
		return fmt.Errorf("failure detector: FirstEstimate %v: want more than 0 and less than %v (0 for the default, 1s)", s.FirstEstimate, time.Duration(maxInterval/2))
	default:
		return nil
	}
}

// sane returns s with the default for every field that Validate rejects.
func (s Settings) sane() Settings {
	if !(s.Threshold > 0) || math.IsInf(s.Threshold, 0) {
		s.Threshold = 0
	}
	if s.Samples < 2 || s.Samples > maxSamples {
		s.Samples = 0
	}
	s.MinStdDeviation = max(s.MinStdDeviation, 0)
	if s.FirstEstimate < 0 || s.FirstEstimate > maxInterval/2 {
		s.FirstEstimate = 0
	}
	return s
}
