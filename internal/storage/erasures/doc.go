// Package erasures makes sure that postponed erasures are completed. An entity's erasure is
// postponed while a reader, such as a projection, still needs its events (see package retention).
// If the entity's node stops meanwhile, another node has to finish the job.
//
// # Guarantees
//
//   - A postponed erasure of a sharded entity is recorded in the journal before the entity replies.
//   - Each node that hosts the entity type reads these records periodically, and starts the
//     entities whose data still exists. An entity's recovery then completes the erasure or
//     postpones it again. So only the entity's owner deletes data, and it consults only the readers
//     registered on its own node. A saved entity may run without ever having loaded its state, so for
//     such a type, each host first calls [Kind].Complete.
//   - A node that has no readers and has found no records reads again only after a member has been
//     removed. An idle node therefore doesn't query its database.
//   - A record is deleted once its erasure and all earlier erasures are complete.
//
// The records for one entity type are the events of the persistence id "troupe.erasures/" + the
// type's name. Their event name is journals.HandledName, which the projections of every release
// skip.
package erasures
