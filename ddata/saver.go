package ddata

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/local/condition"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Limits for calls of the store.
const (
	loadTimeout = 2 * time.Minute
	saveTimeout = 10 * time.Second
)

// withTimeout returns a context that also ends after some time.
func withTimeout(ctx context.Context, clock actor.Clock, d time.Duration) (_ context.Context, end func()) {
	limited, cancel := context.WithCancelCause(ctx)
	timer := clock.AfterFunc(d, func() { cancel(fmt.Errorf("the store hasn't answered within %v", d)) })
	return limited, func() { timer.Stop(); cancel(nil) }
}

// readStore returns all records of the store. A panic of the store is an error.
func (d *Data) readStore(ctx context.Context) (records []Record, err error) {
	ctx, end := withTimeout(ctx, d.sys.Clock(), loadTimeout)
	defer end()
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("the store has panicked in Load: %v", p.Value) })
	records, err = d.cfg.Store.Load(ctx, d.cfg.name())
	return records, withCause(ctx, err)
}

// withCause adds to the error of a store why its context has ended.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// load reads the durable keys. It gives up when the node ends.
func (d *Data) load() error {
	if d.cfg.Store == nil {
		return nil
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	d.cluster.Ended().Notify(func() { cancel(d.endError()) })
	records, err := d.readStore(ctx)
	if err == nil {
		err = d.core.Load(d.sys.Clock().Now(), records)
	}
	if err != nil {
		return fmt.Errorf("load the durable keys: %w", err)
	}
	return nil
}

// saver writes the batches of the core to the store. It belongs to the replicator.
type saver struct {
	d         *Data
	saving    time.Time // since when the store has been saving; zero: it isn't
	storeDown bool      // the last call of the store has failed, or doesn't return
}

// save writes a batch, and tells the core what has come of it.
func (s *saver) save(ctx *actor.Context, batch []Replacement) {
	store, data, clock := s.d.cfg.Store, s.d.cfg.name(), ctx.System().Clock()
	s.saving = ctx.Now()
	actor.Go(ctx, func(c context.Context) ([]Record, error) {
		c, end := withTimeout(c, clock, saveTimeout)
		defer end()
		others, err := store.Save(c, data, batch)
		return others, withCause(c, err)
	}, func(others []Record, err error) {
		failure := s.saved(ctx, others, err)
		switch {
		case err != nil && !s.storeDown:
			ctx.Log().Error().Err(err).Str("data", data).Msg("durable keys can't be stored; trying again until it works")
		case failure == nil && s.storeDown:
			ctx.Log().Info().Str("data", data).Msg("durable keys are stored again")
		}
		s.report(failure)
		s.saving, s.storeDown = time.Time{}, failure != nil
	})
}

// report tells the doctor why the store fails, or that it works.
func (s *saver) report(failure error) {
	condition.Of(s.d.sys).Set(condition.DataStoreDown, s.d.cfg.name(), failure)
}

// checkStore logs if the store doesn't return although its time is over.
func (s *saver) checkStore(ctx *actor.Context) {
	if late := ctx.Now().Sub(s.saving); !s.saving.IsZero() && !s.storeDown && late > saveTimeout+time.Second {
		s.storeDown = true
		s.report(errors.New("Store.Save doesn't return although its context has ended"))
		ctx.Log().Error().Str("data", s.d.cfg.name()).Msgf("Store.Save hasn't returned for %v although its context has ended; until it does, durable keys aren't stored", late)
	}
}

// saved gives the core the result of a batch. It returns an error while keys of a failed batch aren't stored.
func (s *saver) saved(ctx *actor.Context, others []Record, err error) (failure error) {
	var pause time.Duration
	s.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output {
		out := c.Saved(now, others, err)
		failure, pause = c.StoreFailure(), c.SavePause(now)
		return out
	})
	if pause > 0 {
		ctx.After(pause, flushDeltas{})
	}
	return failure
}
