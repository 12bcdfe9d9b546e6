package persistence

import (
	"context"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// checkFields returns an error if the running release has renamed a stored field, or if that is still
// unknown. A host normally finds out when it starts, but not if the journal is down at that moment.
func (s *storage) checkFields(ctx context.Context, isOwner bool) error {
	checks, id := s.counts.fieldChecks, s.cfg.ID
	if checks == nil {
		return nil
	}
	check, ok := checks.Get(id)
	if !ok {
		check, ok = checks.Get(id[:strings.IndexByte(id, '/')+1])
	}
	if !ok {
		return nil
	}
	return check(ctx, isOwner)
}

// treatment reports whether an adapter reads the payloads of the type t, and whether it drops them
// without decoding them.
func (a *Adapters) treatment(t *codec.Type) (isAdapted, isDropped bool) {
	return a.reads(t.Name()), a.drops(t.Name())
}
