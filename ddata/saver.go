package ddata

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Timeouts for Store.Load and Store.Save.
const (
	loadTimeout = 2 * time.Minute
	saveTimeout = 10 * time.Second
)

// readStore loads all records of the data.
func (d *Data) readStore(ctx context.Context) ([]Record, error) {
	ctx, end := withTimeout(ctx, d.sys.Clock(), loadTimeout)
	defer end()
	return readRecords(ctx, d.cfg.Store, d.cfg.name())
}

// saver writes batches of changed durable keys to the store. It is part of the replicator actor's
// state.
type saver struct {
	d         *Data
	saving    time.Time // start of the running Store.Save call; zero if none
	storeDown bool      // set while writes to the store fail or hang
	surveying bool      // set while the store is being read for a survey
}

// save writes batch to the store in the background, and passes the result to the protocol core.
func (s *saver) save(ctx *actor.Context, batch []Replacement) {
	store, data, clock := s.d.cfg.Store, s.d.cfg.name(), ctx.System().Clock()
	s.saving = ctx.Now()
	actor.Go(ctx, func(c context.Context) ([]Record, error) {
		c, end := withTimeout(c, clock, saveTimeout)
		defer end()
		if err := s.d.claim(c); err != nil {
			return nil, err
		}
		others, err := store.Save(c, data, batch)
		return others, withCause(c, err)
	}, func(others []Record, err error) {
		failure := s.saved(ctx, others, err)
		switch {
		case s.d.stopIfForeign(err):
		case err != nil && !s.storeDown:
			ctx.Log().Error().Err(err).Str("data", data).Msg("durable keys can't be stored; trying again until it works")
		case failure == nil && s.storeDown:
			ctx.Log().Info().Str("data", data).Msg("durable keys are stored again")
		}
		s.report(failure)
		s.saving, s.storeDown = time.Time{}, failure != nil
	})
}

// survey reads the store in the background, if the protocol core suspects that it holds lists of
// former nodes to which no value refers. The core then deletes those lists.
func (s *saver) survey(ctx *actor.Context) {
	d, began := s.d, ctx.Now()
	if s.surveying || d.cfg.Store == nil || !d.surveyDue(began) {
		return
	}
	s.surveying = true
	actor.Go(ctx, func(c context.Context) (core.Survey, error) {
		records, err := d.readStore(c)
		return core.NewSurvey(records), err
	}, func(found core.Survey, err error) {
		s.surveying = false
		if err != nil {
			ctx.Log().Warn().Err(err).Str("data", d.cfg.name()).Msg("the store can't be read, so unused lists of former nodes stay in it; trying again later")
			return
		}
		d.run(byReplicator, func(c *core.Core, now time.Time) (nothing core.Output) {
			c.Surveyed(began, now, found)
			return nothing
		})
	})
}

func (d *Data) surveyDue(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.SurveyDue(now)
}

// report publishes the store's failure for the doctor. A nil failure means that the store works.
func (s *saver) report(failure error) {
	component.FaultsOf(s.d.sys).Set(component.DataStoreDown, s.d.cfg.name(), failure)
}

// checkStore logs an error, and informs the doctor, if a call of Store.Save is still running after
// its timeout.
func (s *saver) checkStore(ctx *actor.Context) {
	if late := ctx.Now().Sub(s.saving); !s.saving.IsZero() && !s.storeDown && late > saveTimeout+time.Second {
		s.storeDown = true
		s.report(errors.New("Store.Save doesn't return although its context has ended"))
		ctx.Log().Error().Str("data", s.d.cfg.name()).Msgf("Store.Save hasn't returned for %v although its context has ended; until it does, durable keys aren't stored", late)
	}
}

// saved passes others and err, the results of Store.Save, to the protocol core. It returns the
// store's last error for as long as any key of a failed batch remains unsaved.
func (s *saver) saved(ctx *actor.Context, others []Record, err error) (failure error) {
	var pause time.Duration
	s.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output {
		out := c.Saved(now, others, err)
		failure, pause = c.StoreFailure(), c.SavePause(now)
		return out
	})
	// The core is pausing so that other nodes can write to a shared store. Call it again when the
	// pause is over, to start the next batch without waiting for a tick.
	if pause > 0 {
		ctx.After(pause, flushDeltas{})
	}
	return failure
}
