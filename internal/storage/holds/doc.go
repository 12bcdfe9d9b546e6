// Package holds makes an entity's host wait for the projections that only other nodes declare,
// before it deletes events. That is the case if nodes with different roles run different setup
// functions, and during the rolling update that adds a projection. Package retention does the
// waiting.
//
// # Guarantees
//
//   - A node records the holds of its projections in its main store, so a hold also applies while
//     all nodes of the projection are down. If they read another journal, it records them there too, for
//     the hosts without a main store. A host that has one looks only there.
//   - A node reads the records before it deletes events. For a routine deletion, the read may be up
//     to a second old. A node that declares no projection and deletes nothing never reads them.
//   - The deleting node asks a member that declares the projection whether it has handled the events.
//   - A record includes the projection's tag, so that a host knows which deletions concern it. A
//     projection that may miss deleted events is recorded only if it has a tag. That record delays
//     nothing and is never removed; it makes hosts remember the tag when they delete old events.
//   - A record never expires while a member declares its projection.
//
// # The end of a hold
//
// The absence of a projection doesn't prove that it was removed, because its nodes may be down. So
// a record has the roles of those nodes. A node whose deletion waits removes the record if no member
// declares the hold, and one of the following is true:
//
//   - A member declares that the projection may miss deleted events.
//   - For retention.Grace, there have been members with the recorded roles, and all of them have
//     answered that they don't know the hold.
//
// Otherwise the deletion keeps waiting, and its cause names the remedy.
//
// # Format
//
// The records of a journal are the newest event of the persistence id "troupe.holds/" + the system's
// name, followed by "/second" in a journal that isn't the writer's main store. The event's name is
// journals.HandledName, which the projections of every release skip.
//
// Troupe 0.11 ignores the tags, and drops them if it adds or removes a hold. Deletions then wait
// regardless of their tags, until a node that declares the projection starts and records it again.
package holds
