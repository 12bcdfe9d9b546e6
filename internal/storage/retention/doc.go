// Package retention delays the deletion of events until they have been handled by the readers that
// must see every event, such as a publisher.
//
// # Guarantees
//
//   - A deletion runs only after each reader of the persistence id has handled the last event to be
//     deleted.
//   - A deletion that has to wait blocks its actor for at most a second. It is then postponed, and
//     runs when the readers have caught up, even if the actor has stopped meanwhile.
//   - A reader that is behind delays only the deletions of the ids that it reads.
//   - The number of postponed deletions is bounded, and [Gate.Err] reports them. They are lost when
//     the node stops, but the actor's next recovery or snapshot requests them again. An erasure is
//     recorded in its [Ledger] before it is postponed; see package erasures.
package retention
