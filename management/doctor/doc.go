// Package doctor is the model of a node's health. Its findings are the present conditions of the node,
// such as a journal that is down or an actor in a crash loop, and the settings that are dangerous
// together, or for the cluster or the machine. The command line, the metrics, the alerts, the dashboard
// and the diagnostics archive all show these findings.
//
// # Guarantees
//
//   - Examining changes nothing, and sends nothing to other nodes. Every fifth background sample
//     looks for singletons whose location is unknown, and reads the lease of LeaseMajority.
//   - Every finding has the name of its rule, its severity and its start. It says what is wrong with
//     the values of this node, and what to do. docs/operate/doctor.md explains each rule.
//   - A finding disappears with its cause. If the cause is a series of events, such as failures or
//     lost messages, the finding disappears some time after the last event.
//   - A node whose readiness or liveness probe fails has a finding that says why.
//   - Examining is cheap enough to run each second. The mailboxes of all actors are sampled in the
//     background, every 2 to 30 seconds: the more actors there are, the more rarely.
//
// # Tour
//
// [Examine] returns the findings. Package management runs it when a node is up, and logs
// what it finds; "troupe doctor" asks all nodes. Settings that can't work at all are no
// matter for the doctor: the node refuses them when it starts.
//
// Read finding.go, facts.go, monitor.go, probes.go, blocked.go, backlogs.go, failures.go, rules_node.go,
// rules_work.go, rules_downing.go, rules_members.go, rules_network.go, rules_process.go.
package doctor
