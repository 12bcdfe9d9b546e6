package sagalist

import (
	"context"
	"strings"
)

const (
	// SagaPrefix begins the persistence id of every saga.
	SagaPrefix = "saga-"
	// SagasEnd is the exclusive upper bound of the ids that begin with [SagaPrefix].
	SagasEnd = "saga."
)

type skipDeletedKey struct{}

// SkipDeleted returns the context for a call of IDReader.IDs that may omit the ids whose first
// event was deleted. A saga deletes either all of its events or none, so the remaining ids include
// all sagas that exist. A journal may ignore the request, so the caller must still expect deleted
// ids.
//
// The request travels in the context because a journal that embeds a store and overrides IDs would
// inherit an optional interface, and the caller would then bypass the override.
func SkipDeleted(ctx context.Context) context.Context {
	return context.WithValue(ctx, skipDeletedKey{}, true)
}

// SkipsDeleted reports whether a call of IDReader.IDs with ctx and prefix should omit deleted ids;
// see [SkipDeleted]. end is the exclusive upper bound of the ids with the prefix. A store must stop
// there, or it would go on to search through the deleted ids of other types.
func SkipsDeleted(ctx context.Context, prefix string) (end string, skips bool) {
	kind, isKind := strings.CutSuffix(prefix, "/")
	return kind + "0", isKind && ctx.Value(skipDeletedKey{}) != nil // '0' follows '/'
}

// SagaIndexer is implemented by the stores that need an index in order to skip deleted sagas
// without visiting them. The index is optional, and no migration creates it, because it makes all
// appends slightly slower, even in a service without sagas.
type SagaIndexer interface {
	// IndexSagas creates the index unless it exists. If it can't, for example because that would
	// block writes for too long, its error contains the statement that an operator can run instead.
	IndexSagas(ctx context.Context) error
}
