// Package doctor diagnoses a node's health and configuration. Its findings are the node's current
// faults, such as a journal that is down or an actor in a crash loop, and settings that are
// dangerous in combination, or for the cluster or the machine. The command line, the metrics, the
// alerts, the dashboard and the diagnostics archive all show these findings.
//
// # Guarantees
//
//   - Examining changes nothing, and sends nothing to other nodes. Every fifth background sample
//     looks for singletons whose location is unknown, and reads the lease of LeaseMajority.
//   - Every finding has the name of its rule, its severity and its start. A finding describes the
//     problem with this node's actual values, and the fix. docs/operate/doctor.md explains each
//     rule.
//   - A finding disappears with its cause. If the cause is a series of events, such as failures or
//     lost messages, the finding disappears some time after the last event.
//   - Each cause has one finding, whose problem also lists the consequences. So an outage of the
//     database is the finding journal-down, and not also those of projections and reminders.
//   - A node whose readiness or liveness probe fails has a finding that says why.
//   - Examining is cheap enough to run each second. The mailboxes of all actors are sampled in the
//     background, every 2 to 30 seconds: the more actors there are, the longer the interval.
//
// # Tour
//
// [Examine] returns the findings. Package management calls Examine when a node is up, and logs the
// findings; "troupe doctor" queries all nodes. Invalid settings don't reach the doctor, because the
// node refuses them at startup.
package doctor

// Read finding.go, facts.go, monitor.go, probes.go, blocked.go, stuck.go, backlogs.go, bottlenecks.go, failures.go,
// certificates.go, causes.go, rules_node.go,
// rules_work.go, rules_outbox.go, rules_downing.go, rules_members.go, rules_network.go, rules_store.go, rules_process.go.
