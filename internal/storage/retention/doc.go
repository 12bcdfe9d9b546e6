// Package retention delays the deletion of events until they have been handled by the readers that
// must see every event: projections, and the couriers of durable messages. The gate itself knows only
// the readers of its own node; a [Directory] adds the projections that other nodes declare.
//
// # Guarantees
//
//   - A deletion runs only after each reader of the persistence id has handled the last event to be
//     deleted. A reader that selects by tag counts only if one of those events has its tag.
//   - Before a routine deletion runs, it has stored those tags of its events that readers select.
//   - An erasure that has to wait blocks its actor for at most a second, and a routine deletion
//     waits in the background. Both run when the readers have caught up, even if the actor has
//     stopped meanwhile.
//   - A reader that is behind delays only the deletions of the ids that it reads.
//   - The number of postponed routine deletions is bounded. Erasures are never refused, and each takes
//     about 1 kB while it waits. [Gate.Err] reports both kinds.
//   - Postponed deletions are lost when the node stops, but the actor's next recovery or snapshot
//     requests them again. An erasure is recorded in its [Ledger] before it is postponed; see package
//     erasures.
package retention
