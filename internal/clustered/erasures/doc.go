// Package erasures completes the erasures that were postponed for a reader (package retention) on a node that has ended since.
//
// # Guarantees
//
//   - A postponed erasure of a sharded entity is recorded in the journal before the entity replies.
//   - Each node that hosts the entities reads the records periodically, and starts the entities whose data is still there. Their
//     recovery completes the erasure or postpones it again, so only an entity's owner deletes, and only with its own node's readers.
//   - A node without readers that has found no record reads again only after a member was removed, so an idle node leaves its
//     database alone.
//   - A record is deleted once its erasure and all earlier erasures are complete.
//
// The records of one kind of entities are the events of the persistence id "troupe.erasures/" + kind. They have the name
// persistence.HandledName, which projections of every release skip.
package erasures
