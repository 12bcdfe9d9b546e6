package storekit

import (
	"context"

	"github.com/troupe-go/troupe/persistence/internal/notify"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// OnRelease is for a Claim that has created the head of its id; ctx is the context of that call. remove is called at most once, if the
// actor stops without having begun an append, and must not block. The store may then remove the head, unless the id has
// a snapshot or was claimed again. The journal's stamp must not decrease.
func OnRelease(ctx context.Context, remove func()) { provisional.OnRelease(ctx, remove) }

// Superseded reports whether a DeleteTo with this context deletes only earlier versions of a durable state. Readers don't miss those.
func Superseded(ctx context.Context) bool { return scan.IsSuperseded(ctx) }

// Listeners implements persistence.Notifier. The zero value is ready for use, and must not be copied. It is safe for concurrent use.
type Listeners struct{ list notify.List }

// Notify adds f. stop removes f, and waits for calls of f that are running.
func (l *Listeners) Notify(f func()) (stop func()) { return l.list.Add(f) }

// Tell calls all functions. Call it after events were committed.
func (l *Listeners) Tell() { l.list.Tell() }
