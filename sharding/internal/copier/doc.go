// Package copier makes the backups of one entity type on one host. Package backup decides what to copy
// where, and this package performs its effects. The entities' answers wait meanwhile in package outlet.
//
// A [Copier] belongs to the host, and a [Shard] to one grant.
//
// # The path of a change
//
//  1. An entity's outlet puts the encoded state into its Shard, which adds a patch.
//  2. The Copier's actor sends the changes of all shards for one holder in a single [Batch].
//  3. When the holder's confirmation arrives, the Shard tells the outlets whose changes it covers.
//
// A shard has one message on its way at a time, and later changes share the next. Messages that are too large
// for a Batch travel in parts, as the states of a hand-off do.
package copier

// Design
//
// The Copier's lock guards the protocol and the queues of outgoing messages. Nothing is sent and no callback
// runs while it is held.
//
// Start reading with shard.go, where changes wait. copier.go performs the effects of the protocol.
