package phi

import (
	"math"
	"time"
)

// Detector is a phi accrual failure detector for one peer. Create one with [New]. It is
// not safe for concurrent use.
type Detector struct {
	settings Settings
	window   window
	last     time.Time
	heard    bool
}

// New returns a detector without heartbeats.
func New(s Settings) *Detector {
	s = s.sane()
	return &Detector{settings: s, window: window{cap: s.samples()}}
}

// Heartbeat records a heartbeat at now. It returns the time since the previous one, or 0 if there
// was none or now is before it.
//
// If the peer had become unavailable, the interval isn't added to the statistics. Otherwise one
// long silence would make the detector tolerate the next.
func (d *Detector) Heartbeat(now time.Time) time.Duration {
	if !d.heard {
		// Two samples around the estimate give a standard deviation of a quarter of it.
		// That is wide enough not to suspect a peer with a slower rhythm.
		estimate := d.settings.firstEstimate()
		d.window.add(estimate - estimate/4)
		d.window.add(estimate + estimate/4)
		d.heard, d.last = true, now
		return 0
	}
	interval := max(now.Sub(d.last), 0)
	if d.Available(now) {
		d.window.add(d.settings.clampInterval(interval))
	}
	d.last = now
	return interval
}

// Phi returns the level of suspicion at now. It is 0 before the first heartbeat, then
// grows with the silence, and is always finite.
func (d *Detector) Phi(now time.Time) float64 {
	if !d.heard {
		return 0
	}
	silence := max(now.Sub(d.last), 0)
	mean := d.window.mean() + float64(d.settings.acceptablePause())
	deviation := max(math.Sqrt(d.window.variance()), float64(d.settings.minStdDeviation()))
	return level((float64(silence) - mean) / deviation)
}

// Available reports whether Phi is below the threshold at now. Before the first heartbeat,
// it returns true.
func (d *Detector) Available(now time.Time) bool { return d.Phi(now) < d.settings.threshold() }

// Silence returns the time since the last heartbeat, or 0 before the first.
func (d *Detector) Silence(now time.Time) time.Duration { return silence(d.heard, d.last, now) }

func silence(heard bool, last, now time.Time) time.Duration {
	if !heard {
		return 0
	}
	return max(now.Sub(last), 0)
}

// Monitoring reports whether there has been a heartbeat.
func (d *Detector) Monitoring() bool { return d.heard }

// Late reports whether an interval returned by Heartbeat has used up two thirds of the
// acceptable pause. That deserves a warning, before the first false suspicion.
func (d *Detector) Late(interval time.Duration) bool {
	pause := d.settings.acceptablePause()
	return pause > 0 && interval >= pause-pause/3
}

// level returns phi: −log₁₀ of the probability that a heartbeat still arrives after a silence that
// is y standard deviations longer than the mean. The paper uses the tail of the normal
// distribution. This is its logistic approximation, 1/(1+exp(y·(1.5976+0.070566·y²))), computed as
// a logarithm throughout, so that no exponential overflows or underflows.
//
// Products are rounded separately, because an architecture with fused multiply-add would otherwise
// decide close cases differently.
func level(y float64) float64 {
	square := float64(y * y)
	slope := 1.5976 + float64(0.070566*square)
	x := float64(y * slope)
	return (max(x, 0) + math.Log1p(math.Exp(-math.Abs(x)))) / math.Ln10
}
