// Package doctor diagnoses a node's health and configuration. It reports two kinds of findings:
// current faults, such as a journal that is down or an actor in a crash loop, and settings that are
// dangerous in combination or unsuitable for the cluster or the machine. The troupe command, the
// metrics, the alerts, the dashboard and the diagnostics archive all show these findings.
//
// # Usage
//
// [Examine] returns a node's findings. Package management calls it shortly after the node becomes
// Up, and logs the findings. The command "troupe doctor" queries all nodes. The doctor doesn't
// report invalid settings, because a node refuses to start with them.
//
// # Guarantees
//
//   - Examine changes nothing, and sends nothing to other nodes. In the background, every fifth
//     sample looks up the singletons whose location is unknown, and reads the lease used by
//     LeaseMajority downing.
//   - Every finding states its rule, its severity and when it was first noticed. It describes the
//     problem, with this node's actual values, and the fix. docs/operate/doctor.md explains each
//     rule.
//   - A finding disappears when its cause is resolved. If the cause is a series of events, such as
//     failures or lost messages, the finding disappears some time after the last event.
//   - A root cause is reported as one finding, which also lists its consequences. For example, a
//     database outage produces the finding journal-down, without separate findings for the
//     projections and reminders that it stops.
//   - If a node's readiness or liveness probe fails, a finding gives the reason.
//   - Examine is cheap enough to call every second. The mailboxes of all actors are sampled in the
//     background, every 2 to 30 seconds: the more actors there are, the longer the interval.
package doctor

// Design
//
// The doctor separates collecting data from evaluating it. An examination first copies the node's
// configuration and state into a facts value. Each rule is a function of those facts alone, so it
// can be tested without a cluster. The rules are tables in the rules_*.go files. Finally, attribute
// and fold merge the findings that are mere consequences into the finding of their root cause.
//
// Some facts require history, such as how long a mailbox has had a backlog or when a counter last
// increased. The monitor, of which each actor system has one, keeps that history. It samples the
// node on a timer, and subscribes to the events for slow turns, stuck shards and journal failures.
//
// monitor.mu guards the history. The three event subscribers (blocked, stuckShards and
// journalFailures) each have their own mutex, which may be acquired while monitor.mu is held.
// Examine must not wait for I/O to stores or peers, so the health checks and probeIdle run in the
// background, and the rules see their latest results.
//
// Start reading with finding.go, then facts.go and monitor.go.
