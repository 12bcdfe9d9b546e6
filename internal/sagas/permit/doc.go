// Package permit hands out the permits of a limit that sagas share; see saga.Limit.
//
// Each limit is one event-sourced entity, whose state is a [Queue]. It exchanges only durable
// messages with the sagas, and each message names a [Ticket], which stands for one attempt:
//
//	saga                limit
//	 | ---- Request ----> |   the ticket joins the queue of its key
//	 | <---- Grant ------ |   the attempt may run; repeated every minute
//	 | ---- Started ----> |   the attempt has begun; only if the limit bounds starts
//	 | ---- Release ----> |   the ticket leaves the queue, or returns its permit
//
// # Guarantees
//
//   - The tickets that hold a permit never outnumber the [Rules], unless those were lowered. Then
//     nothing is granted until enough permits have returned.
//   - Keys take turns, and the tickets of a key are served in the order of their arrival. The
//     exception is a ticket that replaces an interrupted attempt, which is served first.
//   - A permit counts towards Rules.Starts from its grant until one Period after its attempt is
//     known to have begun or ended. The bound therefore holds however late a grant arrives.
//   - Every permit returns. A saga refuses a grant for a ticket that it no longer has, and the
//     refusal comes back as a [Release]. Because grants are repeated, this also recovers a permit
//     from a saga that ended under a program which couldn't send the release.
//   - A saga type that the limit's node lacks doesn't block the others. Its tickets are suspended
//     when their grant is due, and wait again once the type is back. A suspended ticket doesn't count,
//     even if its attempt is running on another node. A former holder doesn't wait for a new grant.
//   - The work for a message doesn't grow with the length of the queue. Snapshots do, but they are
//     saved correspondingly less often.
package permit

// Design
//
// Durable messages arrive once and in order, so a release never overtakes its request, and a permit
// needs no expiry. Messages from sagas only change the queue. Permits are granted by a separate
// command, serve, which a timer triggers. The same command therefore handles freed permits, the
// passing of a period and changed rules, and one write covers many grants.
//
// A limit stores up to 256 requests and releases in one write, in the order of their arrival, so a
// burst of one key delays the others only briefly.
//
// The rules are stored in an event, because the turns of the keys depend on them, and a recovery
// must rebuild the same turns.
//
// Start reading with queue.go, then serve.go and behaviour.go.
