// Package admission keeps a node out of a cluster until the node has exchanged heartbeats with every member.
// A member that reaches only some of the others blocks convergence and takes part in downing, so it can
// stop healthy members. A node that isn't a member yet can do neither.
//
// The protocol carries the Join request of package membership. The [Applicant] sends the request in an
// [Application], which names the nodes that have answered its probes. If a member is missing there, the [Gate]
// of the receiver answers with a [Roster]. The applicant probes the nodes of the roster, and then applies to the
// oldest member. One gate thus sees all concurrent applications, and of two applicants that can't reach each
// other only the first is admitted.
//
// # Guarantees
//
//   - A gate admits an applicant only if every reachable member in the gate's view has recently answered
//     the applicant. Members that are Exiting or Down don't count.
//   - An applicant that has to wait names the silent members, and is admitted once they answer.
//   - A probe is a heartbeat, which nodes of release 0.4 answer too. A member of that release has no gate: it
//     gets the plain request, and admits the applicant without a check.
//   - A node of release 0.4 sends the plain request. The receiver's [Sponsor] admits that node once every
//     reachable member of a later release has exchanged heartbeats with it.
//   - Equal inputs give equal effects. The protocol has no timer: the membership protocol repeats its request.
package admission

// Reading order: message.go, gate.go, applicant.go, sponsor.go.
