package lease

import (
	"context"
	"time"
)

// Inspector is a [Store] that can notice that it needs maintenance before it fails. The holder of a
// lease inspects its store every few minutes; [State] has the result, and the doctor reports it.
type Inspector interface {
	// Inspect returns what is wrong and how to fix it, or "" if nothing is.
	Inspect(ctx context.Context) (warning string, err error)
}

const (
	inspectEvery   = 5 * time.Minute
	reinspectEvery = 30 * time.Second // while there is a warning, or after an error
)

// inspectorOf returns the inspector behind the wrappers of this package, or nil.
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

// inspect inspects the store if that is due. It blocks, but delays no renewal.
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
	var warning string // a late answer may write it, but then it is no longer read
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
