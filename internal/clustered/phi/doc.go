// Package phi contains the failure detectors with which cluster and remote monitor their
// peers. They are plain values, without a clock, goroutine or lock.
//
// Guarantees:
//
//   - The answers of a detector depend only on its settings and on the times passed to it.
//     The same times give the same answers on every machine of one architecture.
//   - Nothing overflows, and [Detector.Phi] is never NaN or infinite. This holds for all
//     times: clocks that jump either way, years of silence, thousands of heartbeats in one
//     nanosecond.
//   - Memory is bounded: at most [Settings.Samples] intervals for each detector.
//   - A peer counts as available until its first heartbeat.
//
// The caller must:
//
//   - pass times from a single clock;
//   - use each detector on one goroutine, or under one lock;
//   - record a first heartbeat when it contacts a peer, since a peer that never answers
//     would otherwise count as available forever;
//   - remove a [Registry] entry when its peer is gone.
//
// [Detector] is the phi accrual detector of N. Hayashibara, X. Défago, R. Yared and T.
// Katayama, "The φ Accrual Failure Detector", SRDS 2004. Instead of a yes or no, it gives
// a level of suspicion that grows with the silence, relative to the rhythm of earlier
// heartbeats. At phi 1, declaring the peer dead would be wrong about once in ten times; at
// phi 8, once in a hundred million. [Deadline] is a simple alternative for links without a
// steady rhythm. [Registry] keeps one detector for each peer.
package phi

// Design
//
// A Detector keeps the recent intervals between heartbeats in a window, and computes phi from their
// mean and variance. The window uses exact integer sums, so that rounding errors can't accumulate.
//
// Start reading with phi.go, then settings.go and window.go.
