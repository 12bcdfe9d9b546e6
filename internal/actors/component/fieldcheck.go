package component

import "context"

// FieldCheck compares the stored types of an entity type or a singleton with those that its journal has
// recorded. It returns an error if the stored data must not be read, and returns at once after the
// comparison has succeeded. isOwner is false for a reader, which must not write to the journal.
//
// Register it with [Put], under the singleton's persistence id, or under the entity type's name followed
// by a slash. Package persistence calls it before it reads such an id.
type FieldCheck func(ctx context.Context, isOwner bool) error
