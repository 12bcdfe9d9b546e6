// Package suspicion tells the components of a node which members of its zone don't answer at the moment. The heartbeat
// actor of package cluster decides that, and regions, singleton proxies, routers and the receptionist hold
// back or divert their messages.
//
// # Guarantees
//
//   - Suspicion is local, and changes no owner. A wrong suspicion only delays or diverts messages.
//   - A subscriber gets the current [Set], and then every change in order, even if memory is short. While its mailbox
//     is full, the latest set replaces earlier sets.
//   - A node leaves the set when it answers, or long after its removal from the cluster. So a subscriber never takes a
//     dead node for a node that is back.
package suspicion
