package lease

import (
	"context"
	"time"
)

// Inspector is an optional interface of a [Store] that can detect a need for maintenance before the
// store fails. The holder of a lease calls Inspect every few minutes. The result appears in
// [State].StoreWarning, and the doctor reports it.
type Inspector interface {
	// Inspect returns a warning that describes the store's problem and how to fix it, or "" if the
	// store is healthy.
	Inspect(ctx context.Context) (warning string, err error)
}

const (
	inspectEvery = 5 * time.Minute
	// reinspectEvery is the delay before a lease store is checked again for needed maintenance,
	// after a check that has failed or returned a warning.
	reinspectEvery = 30 * time.Second
)

// inspectorOf removes this package's wrappers from store, and returns the underlying store if it
// implements [Inspector]. Otherwise it returns nil.
func inspectorOf(store Store) Inspector {
	switch s := store.(type) {
	case limited:
		return inspectorOf(s.store)
	case preset:
		return inspectorOf(s.Store)
	case Inspector:
		return s
	}
	return nil
}

// inspect calls the store's [Inspector] and records its warning, if this owner holds the lease and
// an inspection is due. It blocks, but renewals don't wait for it.
func (l *Lease) inspect() {
	inspector := inspectorOf(l.store)
	if inspector == nil {
		return
	}
	now := l.sys.Clock().Now()
	l.mu.Lock()
	due := l.held && !now.Before(l.inspectAt)
	if due {
		l.inspectAt = now.Add(reinspectEvery)
	}
	l.mu.Unlock()
	if !due {
		return
	}
	var warning string // not read after an error, because Inspect may still write it
	if err := (limited{sys: l.sys, most: l.Timeout}).do(context.Background(), func(ctx context.Context) (err error) {
		warning, err = inspector.Inspect(ctx)
		return err
	}); err != nil {
		return // renewals report a store that doesn't answer
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.storeWarning = warning
	if warning == "" {
		l.inspectAt = now.Add(inspectEvery)
	}
}
