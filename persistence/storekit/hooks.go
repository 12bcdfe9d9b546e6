package storekit

import (
	"context"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence/internal/notify"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// OnRelease registers remove to be called if the claiming actor stops without having begun an
// append. Call it from a Claim that has created the head of its id, with the context of that call.
// remove is called at most once, and must not block.
//
// The store may then remove the head, unless the id has a snapshot or was claimed again. The
// removal must not lower the journal's stamp.
func OnRelease(ctx context.Context, remove func()) { provisional.OnRelease(ctx, remove) }

// Superseded reports whether the DeleteTo call that received ctx deletes only outdated versions of
// a durable state. Such events must not be reported to readers as missed.
func Superseded(ctx context.Context) bool { return scan.IsSuperseded(ctx) }

// SkipsDeleted reports whether the IDs call that received ctx and prefix may omit the ids whose
// first event was deleted. A list of sagas allows that, so that it needn't read each deleted saga.
// The store may omit any number of those ids, but must return fewer ids than the limit only if no
// others follow.
func SkipsDeleted(ctx context.Context, prefix string) bool {
	_, skips := sagalist.SkipsDeleted(ctx, prefix)
	return skips
}

// Listeners implements persistence.Notifier. The zero value is ready for use, and must not be
// copied. It is safe for concurrent use.
type Listeners struct{ list notify.List }

// Notify registers f to be called by [Listeners.Tell]. stop removes f, and waits for any running
// calls of f.
func (l *Listeners) Notify(f func()) (stop func()) { return l.list.Add(f) }

// Tell calls all registered functions. Call it after events are committed.
func (l *Listeners) Tell() { l.list.Tell() }
