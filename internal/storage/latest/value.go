package latest

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Value locates a value. ID must begin with "troupe.", so that projections and repairs know that it
// belongs to no entity.
type Value struct {
	Journal persistence.Journal
	ID      string
}

// Load returns the value, or nil if there is none, and its version for [Value.Replace]. The version is
// also valid if the error matches persistence.ErrCorrupt, so that a damaged value can be replaced.
func (v Value) Load(ctx context.Context) (payload []byte, version uint64, err error) {
	for {
		if version, err = v.Journal.HighestSeq(ctx, v.ID); err != nil || version == 0 {
			return nil, 0, err
		}
		for e, err := range v.Journal.Replay(ctx, v.ID, version, persistence.SeqMax) {
			if err != nil {
				return nil, version, err
			}
			payload, version = e.Payload, e.Seq
		}
		if payload != nil {
			return payload, version, nil
		}
		// Either the value was deleted, or another node has replaced it during the replay.
		if now, err := v.Journal.HighestSeq(ctx, v.ID); err != nil || now == version {
			return nil, version, err
		}
	}
}

// Replace stores payload in place of the given version. It fails with persistence.ErrConflict if another
// node has replaced that version first.
func (v Value) Replace(ctx context.Context, version uint64, payload []byte, now time.Time) error {
	// The projections of every release skip events with this name.
	event := persistence.Event{Seq: version + 1, Name: journals.HandledName, Time: now, Payload: payload}
	if err := v.Journal.Append(ctx, v.ID, actor.Epoch{}, []persistence.Event{event}); err != nil {
		return err
	}
	if version > 0 {
		_ = v.Journal.DeleteTo(ctx, v.ID, actor.Epoch{}, version) // the next change deletes these events too
	}
	return nil
}
