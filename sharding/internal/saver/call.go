package saver

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/saving"
)

const (
	// callTimeout limits one load or save, including the calls that resolve a conflict.
	callTimeout = 10 * time.Second
	// inDoubtMax limits entry.inDoubt. Only a state that can't be given up has so many failed saves.
	inDoubtMax = 16
)

// callKind specifies what a call of the store does.
type callKind uint8

const (
	noCall callKind = iota
	load
	save
)

// result is the outcome of a call.
type result struct {
	found   []byte // after a load
	version string
	err     error
}

func isRefusal(err error) bool {
	return errors.Is(err, warm.ErrConflict) || errors.Is(err, warm.ErrFenced)
}

// call makes the entry's next call of the store, if it still needs one. It blocks.
func (e *entry) call() {
	s := e.shard
	s.mu.Lock()
	kind := e.step(saving.Admitted, occasion{Facts: saving.Facts{Now: s.now()}})
	v, mayReplace := e.versioned(), s.backup != nil && e.life.IsAhead()
	s.unlockAndPerform()
	if kind == noCall {
		return
	}
	r := result{err: callback.ErrGoexit} // unless the store returns or panics
	defer func() { e.endCall(kind, r) }()
	defer contain.PanicAs(&r.err)
	ctx, cancel := await.Limit(s.life, s.sys, callTimeout)
	defer cancel()
	if kind == load {
		r.found, r.version, r.err = s.store.Load(ctx, s.sys, e.key())
	} else {
		r.version, r.err = e.write(ctx, warm.Write{State: v.State, Replaces: v.Version, Erases: v.Erases}, mayReplace)
	}
}

func (e *entry) key() warm.Key { return warm.Key{Type: e.shard.name, ID: e.id, Epoch: e.shard.epoch} }

// endCall applies the result of a call.
func (e *entry) endCall(kind callKind, r result) {
	s := e.shard
	s.noteCall(kind == save, r.err)
	// A process that was paused may have been replaced, and must then confirm nothing.
	if err := await.Ownership(s.life, s.sys); r.err == nil {
		r.err = err
	}
	var event saving.Event
	switch {
	case kind == save && errors.Is(r.err, warm.ErrConflict):
		event = saving.Conflict
	case kind == save && errors.Is(r.err, warm.ErrFenced):
		event = saving.Fenced
	case r.err != nil:
		event = saving.Failed
	case kind == save:
		event, e.inDoubt = saving.Saved, nil
	case r.found != nil:
		event = saving.Found
	default:
		event = saving.NotFound
	}
	s.mu.Lock()
	if !e.life.IsGone() {
		e.err = r.err
		if r.err == nil {
			e.version = r.version
		}
		e.step(event, occasion{Facts: saving.Facts{Now: s.now()}, found: r.found})
	}
	isStuck := e.life.IsStuck() && !e.life.IsGone()
	s.unlockAndPerform()
	if isStuck {
		s.noteStuck(e.id, r.err)
	}
}

// write saves a state. If the store has another version, write replaces that only if it stems from a failed save
// of this entry, or if mayReplace is set and this host proves that it still owns the entity.
func (e *entry) write(ctx context.Context, w warm.Write, mayReplace bool) (version string, err error) {
	s := e.shard
	version, err = e.attempt(ctx, w)
	if !errors.Is(err, warm.ErrConflict) {
		return version, err
	}
	if len(e.inDoubt) == 0 && !mayReplace {
		s.noteConflict()
		return "", err
	}
	found, version, err := s.store.Load(ctx, s.sys, e.key())
	if err != nil {
		return "", err
	}
	if stored := s.hash(found); !slices.Contains(e.inDoubt, stored) {
		if stored != s.hash(w.State) { // the former host has often saved this very state after it passed it on
			s.noteConflict()
		}
		if !mayReplace {
			return "", warm.ErrConflict
		}
		if err := e.proveOwnership(ctx); err != nil {
			return "", err
		}
	}
	w.Replaces = version
	return e.attempt(ctx, w)
}

// attempt calls the store's Save once.
func (e *entry) attempt(ctx context.Context, w warm.Write) (string, error) {
	s := e.shard
	if err := await.Ownership(ctx, s.sys); err != nil {
		return "", err
	}
	version, err := s.store.Save(ctx, s.sys, e.key(), w)
	if err != nil && !isRefusal(err) {
		if h := s.hash(w.State); !slices.Contains(e.inDoubt, h) {
			e.inDoubt = append(e.inDoubt[max(0, len(e.inDoubt)+1-inDoubtMax):], h)
		}
	}
	return version, err
}

// hash identifies a state by its value, because a store needn't return the bytes that it was given.
func (v *Saver) hash(state []byte) uint64 { return xxhash.Sum64(warm.Recode(v.sys, state)) }

// proveOwnership fails if another host may have started the entity. A host that starts it after the proof
// continues from the backup, which has this state. Its first save either changes the version, so that this
// host's next attempt fails, or has a conflict of its own, which it wins.
func (e *entry) proveOwnership(ctx context.Context) error {
	s := e.shard
	var answered actor.Latch
	var refusal error
	s.backup.Record(func(_ bool, err error) {
		refusal = err
		answered.Open()
	})
	s.backup.Perform()
	if err := s.sys.Wait(ctx, &answered); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.life.IsGone() { // the backup still confirms the changes of other entities that linger here
		return errMoved
	}
	return refusal
}
