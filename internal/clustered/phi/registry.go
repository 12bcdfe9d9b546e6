package phi

import "time"

// Registry keeps a detector for each peer. The key must distinguish the incarnations of a
// node. Create one with [NewRegistry]. It is not safe for concurrent use, and keeps a peer
// until Remove is called.
type Registry[K comparable] struct {
	settings  Settings
	detectors map[K]detector
}

// detector is a [Detector] or a [Deadline].
type detector interface {
	Heartbeat(now time.Time) time.Duration
	Available(now time.Time) bool
	Phi(now time.Time) float64
	Silence(now time.Time) time.Duration
}

// NewRegistry returns a registry without peers.
func NewRegistry[K comparable](s Settings) *Registry[K] {
	return &Registry[K]{settings: s.sane(), detectors: map[K]detector{}}
}

// Heartbeat records a heartbeat of peer, and creates its detector if it is the first one.
// See [Detector.Heartbeat].
func (r *Registry[K]) Heartbeat(peer K, now time.Time) time.Duration {
	d := r.detectors[peer]
	if d == nil {
		d = New(r.settings)
		if r.settings.Fixed {
			d = NewDeadline(r.settings.firstEstimate(), r.settings.acceptablePause())
		}
		r.detectors[peer] = d
	}
	return d.Heartbeat(now)
}

// Available reports whether peer is available. A peer that has sent no heartbeat yet counts as
// available.
func (r *Registry[K]) Available(peer K, now time.Time) bool {
	d := r.detectors[peer]
	return d == nil || d.Available(now)
}

// Phi returns the level of suspicion of peer, or 0 if it has no heartbeats.
func (r *Registry[K]) Phi(peer K, now time.Time) float64 {
	if d := r.detectors[peer]; d != nil {
		return d.Phi(now)
	}
	return 0
}

// Silence returns the time since the last heartbeat of peer, or 0 if it has had none.
func (r *Registry[K]) Silence(peer K, now time.Time) time.Duration {
	if d := r.detectors[peer]; d != nil {
		return d.Silence(now)
	}
	return 0
}

// Monitoring reports whether peer has had a heartbeat since it was last removed.
func (r *Registry[K]) Monitoring(peer K) bool { return r.detectors[peer] != nil }

// Late reports whether interval, the time between two heartbeats, is at least two thirds of
// [Settings.AcceptablePause], and so deserves a warning. It returns false if no pause is
// acceptable.
func (r *Registry[K]) Late(interval time.Duration) bool {
	d := Detector{settings: r.settings}
	return d.Late(interval)
}

// Remove discards peer's detector and heartbeat history. It does nothing if the peer is unknown.
func (r *Registry[K]) Remove(peer K) { delete(r.detectors, peer) }

// Len returns the number of peers.
func (r *Registry[K]) Len() int { return len(r.detectors) }
