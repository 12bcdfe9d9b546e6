package projection

import (
	"context"
	"errors"
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// claimed is what a projection has learned from its last claim.
type claimed struct {
	source     source
	schema     string        // of the journal
	table      progressTable // where SQLOffsets has found the progress
	witnesses  []scan.Witness
	atMostOnce bool
	again      bool // see errUnclaimed
}

// call connects a projection with the targets and stores of this package during one task. It travels in the
// context, and so passes through targets that wrap them. Other stores ignore it.
type call struct {
	claimed
	whole string // see projection
	// node is set during the claim of a projection with twoJournals.
	node nodeJournal
	// accept says that an operator has decided: Claim doesn't check the source, and Save replaces it.
	accept bool
	// hold reserves the name in a store, and issued checks an offset. Both are nil outside of a claim.
	hold   func(store any) error
	issued func(context.Context, persistence.Offset) error
	// unbound is set by a store that can't record the source.
	unbound error
	// consumed is set by AtMostOnce before it calls the handler.
	consumed atomic.Bool
}

type callKey struct{}

// callOf returns the call of a context; an empty one if a program calls the store itself.
func callOf(ctx context.Context) *call {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		return c
	}
	return &call{}
}

func (p *projection) newCall() *call {
	return &call{claimed: p.claimed, whole: p.whole, accept: len(p.changes) > 0 && p.changes[0].accept}
}

// claim reads the progress and shuts out older instances.
func (p *projection) claim(ctx *actor.Context) {
	cfg, node, path := p.cfg, p.node, p.self.Path()
	hold := func(store any) error {
		return p.running.hold(&holder{nameKey{store, cfg.Name, cfg.Epoch}, path, &p.ended})
	}
	var progress Progress
	p.run(ctx, func(c context.Context, t *task) (err error) {
		journal := t.call.source.Journal
		if id, schema := identify(c, cfg.Journal); id != "" { // a journal that is down is still the same
			journal, t.call.schema = id, schema
		}
		t.call.witnesses = nil
		t.call.source, t.call.hold = newSource(journal, cfg.Filter, p.parts), hold
		t.call.issued = func(c context.Context, o persistence.Offset) error { return issued(c, cfg.Journal, cfg.Filter, o) }
		if store := foreignStore(cfg.Target); store != nil {
			if err := hold(store); err != nil {
				return err
			}
		}
		if node == nil {
			progress, err = cfg.Target.Claim(c, cfg.Name, cfg.Epoch)
		} else {
			progress, err = t.call.claimBeside(c, cfg, node)
		}
		return err
	}, func(t *task, err error) {
		if errors.Is(err, errSameJournal) {
			p.subscribe(ctx, node)
			p.node, p.claimed = nil, claimed{}
			return
		}
		if err != nil {
			p.claimFailed(ctx, err)
			return
		}
		if t.call.unbound != nil && p.claimed.table.name == "" {
			ctx.Log().Warn().Str("projection", cfg.Name).Err(t.call.unbound).Msg("a change of the journal, the filter or the number of parts can't be detected")
		}
		p.known, p.claimed = true, t.call.claimed
		if p.halt.unclaimed && !t.call.accept {
			p.halt = halt{}
		}
		p.moveTo(progress)
		p.cursor.checked = false
		p.unsure = p.unsure || progress.Paused // a peek ends the report of an earlier failure
		if a := p.failures.pending; a != nil {
			p.failures.pending = nil
			p.resolveFailure(ctx, *a)
		}
		p.release(ctx)
	})
}

// foreignStore returns the pointer that stands for a program's own store of progress, or nil.
func foreignStore(t Target) Offsets {
	var store Offsets = t
	switch t := t.(type) {
	case atLeastOnce:
		store = t.Offsets
	case atMostOnce:
		store = t.Offsets
	}
	if _, own := store.(*SQLOffsets); own || store == nil {
		return nil
	}
	if t := reflect.TypeOf(store); t.Kind() != reflect.Pointer || t.Elem().Size() == 0 { // pointers to nothing may be equal
		return nil
	}
	return store
}

// replacedError is a refused claim that names the epoch of the newer instance.
type replacedError struct {
	error
	by actor.Epoch
}

func (e replacedError) Unwrap() error { return e.error }

// claimFailed handles an error of Claim, which is never a handler's.
func (p *projection) claimFailed(ctx *actor.Context, err error) {
	if inUse, ok := errors.AsType[inUseError](err); ok {
		p.stop(ctx, halt{kind: haltInUse, text: "stopped: " + inUse.Error(), unclaimed: true, holder: inUse.by})
		p.refuseChange(ctx)
		return
	}
	if r, ok := errors.AsType[*refusal](err); ok {
		p.moveTo(r.progress)
		r.halt.unclaimed = true
		p.stop(ctx, r.halt)
		p.refuseChange(ctx)
		return
	}
	if errors.Is(err, persistence.ErrFenced) {
		persistence.Fenced(ctx.System()).Add(1)
		replaced, _ := errors.AsType[replacedError](err)
		ctx.System().Publish(condition.Refusal{Err: err, Newest: replaced.by})
		ctx.Log().Warn().Str("projection", p.cfg.Name).Err(err).Msg("replaced by another instance, stopping")
		if a := p.failures.pending; a != nil && !a.consumed {
			p.failures.pending = nil // the successor handles the batch
		}
		p.dismiss(ctx)
		p.halt = halt{unclaimed: true}
		ctx.Stop(ctx.Self())
		return
	}
	p.retry(ctx, err)
}
