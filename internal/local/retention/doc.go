// Package retention makes the deletion of events wait for readers that must see every event, such as a publisher.
//
// # Guarantees
//
//   - A deletion runs only after each reader of its persistence id has handled its last event.
//   - A deletion that has to wait blocks its actor for at most a second. It is then postponed, and runs when the readers have
//     caught up, even if the actor has stopped meanwhile.
//   - A reader that is behind delays only the deletions of the ids that it reads.
//   - Postponed deletions are bounded, and [Gate.Err] reports them. They end with their node; the actor's next recovery or
//     snapshot asks for them again. An erasure is recorded in its [Ledger] before it is postponed; see package erasures.
package retention
