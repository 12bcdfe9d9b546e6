// Package saver keeps the states of one entity type in a store; see sharding.Config.Save. Package saving decides
// when a state is loaded, saved or given up, and this package performs its effects.
//
// A [Saver] belongs to the host, and limits its calls of the store. A [Shard] belongs to one grant. It has an
// entry for each state that is in use or unsaved, so an entry may outlive its entity, and a restarted entity
// continues from it.
//
// Without backups, an entity's outputs wait in package outlet until its entry is saved. With backups, each change
// is also put into the shard's backup, followed by its version, and the outputs normally wait only for that.
package saver

// Design
//
// Each Shard has a lock, which guards its entries. The locks of the Saver, of the copier and of warm.Losses may be
// taken while it is held, and the lock of a route may be held while it is taken. Outputs are sent only after it
// has been released. A change enters the backup under the lock, because an entity and a call of the store may
// both publish a state, and the backup must receive those in their order.
//
// Start reading with entry.go, which performs the effects, and then call.go, which handles conflicts.
