package projection

import (
	"context"
	"errors"
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// claimed holds information about the journal and the progress store that a projection collected
// during its last call of [Offsets.Claim].
type claimed struct {
	source     source
	schema     string        // PostgreSQL schema of the journal
	table      progressTable // table in which SQLOffsets found the progress
	witnesses  []scan.Witness
	atMostOnce bool
	// again is set once a read has reported a different journal id than expected, which made the
	// projection claim its stored progress again (see pageread.ErrOtherJournal).
	again bool
}

// call carries extra arguments and results between a projection and this package's targets and
// progress stores during one task. It is passed in the context, so it also works through wrappers
// that the application adds. Other stores ignore it.
type call struct {
	claimed
	// whole is the projection's base name. If the projection is split into parallel parts, each
	// part adds a suffix to this name.
	whole string
	// node identifies the node's default store. It is set only during the claim of a projection
	// whose entities have a separate journal; see [twoJournals].
	node nodeJournal
	// accept makes Claim skip the check that the stored progress belongs to this journal, filter
	// and number of parts, and makes Save record the current ones. An operator's Resume or Rewind
	// can set it.
	accept bool
	// hold reserves the projection's name in store, so that no other instance on this node uses it.
	// issued returns an error unless the journal can continue after an offset. Both are nil except
	// during a claim.
	hold   func(store any) error
	issued func(context.Context, persistence.Offset) error
	// unbound is the reason why the store can't record the journal, filter and number of parts with
	// the progress. It is nil if the store can.
	unbound error
	// consumed is set by an AtMostOnce target after it has saved the offset of the batch's end, and
	// before it calls the handler. From then on the batch is never repeated.
	consumed atomic.Bool
}

type callKey struct{}

// callOf returns the [call] in ctx. If there is none, because the application is calling the store
// directly, it returns an empty call.
func callOf(ctx context.Context) *call {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		return c
	}
	return &call{}
}

func (p *projection) newCall() *call {
	return &call{claimed: p.claimed, whole: p.whole, accept: len(p.changes) > 0 && p.changes[0].accept}
}

// claim starts a task that reads the stored progress and fences instances with an older epoch.
func (p *projection) claim(ctx *actor.Context) {
	cfg, node, path := p.cfg, p.node, p.self.Path()
	hold := func(store any) error {
		return p.running.hold(&reservation{nameKey{store, cfg.Name, cfg.Epoch}, path, &p.ended})
	}
	var progress Progress
	p.run(ctx, func(c context.Context, t *task) (err error) {
		journal := t.call.source.Journal
		if id, schema := identify(c, cfg.Journal); id != "" { // keep the known id if the journal is down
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
		// For a paused projection, force a peek, whose success clears an earlier failure from the
		// status.
		p.unsure = p.unsure || progress.Paused
		if a := p.failures.pending; a != nil {
			p.failures.pending = nil
			p.resolveFailure(ctx, *a)
		}
		p.release(ctx)
	})
}

// foreignStore returns the offset store behind t, if the application has implemented that store.
// The caller uses the pointer as the store's identity, to detect two projections with the same name
// in one store. The result is nil for SQLOffsets, which detects that itself. It is also nil if the
// store has no unique address, because it isn't a pointer or has size zero.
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
	// Distinct zero-size values may share an address.
	if t := reflect.TypeOf(store); t.Kind() != reflect.Pointer || t.Elem().Size() == 0 {
		return nil
	}
	return store
}

// replacedError is the error of a claim that was fenced. It carries the epoch of the newer
// instance.
type replacedError struct {
	error
	by actor.Epoch
}

func (e replacedError) Unwrap() error { return e.error }

// claimFailed halts the projection, stops its actor or schedules a retry, depending on the error of
// Claim. Claim doesn't call the handler, so ErrFenced here always means that this instance was
// replaced.
func (p *projection) claimFailed(ctx *actor.Context, err error) {
	if inUse, ok := errors.AsType[inUseError](err); ok {
		p.stop(ctx, halt{kind: haltInUse, text: "stopped: " + inUse.Error(), unclaimed: true, reservation: inUse.by})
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
		component.Fenced(ctx.System()).Add(1)
		replaced, _ := errors.AsType[replacedError](err)
		ctx.System().Publish(component.Refusal{Err: err, Newest: replaced.by})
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
