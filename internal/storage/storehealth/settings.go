package storehealth

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/persistence"
)

// The names of the doctor's rules for database settings. RuleLosesData covers settings that can
// lose data, and RuleSettings covers all others.
const (
	RuleLosesData = "store-loses-data"
	RuleSettings  = "store-settings"
)

const (
	// interval is the pause between two calls of a store's Diagnose method, and timeout limits each
	// call.
	interval, timeout = time.Minute, 30 * time.Second
	// maxDiagnoses limits the number of findings kept for one store. maxText limits the length of a
	// finding's problem and of its advice, in characters.
	maxDiagnoses, maxText = 32, 1000
)

// Finding is a problem with a database's settings, in the form in which the doctor reports it.
type Finding struct{ Rule, Code, Problem, Advice string }

// settingsWatcher periodically checks the database settings of one store, and holds the latest
// findings.
type settingsWatcher struct {
	sys      *actor.System
	name     string
	store    persistence.Diagnoser
	accepted []string
	latest   atomic.Pointer[[]Finding]
}

// WatchSettings checks the settings of store in the background, immediately and then once a minute,
// until ctx is done. name identifies the store to operators, and must be unique within sys.
// Findings whose rule is listed in accepted aren't logged.
func WatchSettings(ctx context.Context, sys *actor.System, name string, store persistence.Diagnoser, accepted []string) error {
	w := &settingsWatcher{sys: sys, name: name, store: store, accepted: accepted}
	w.latest.Store(new([]Finding))
	if err := component.Put(sys, name, w); err != nil {
		return err
	}
	sys.Executor().Go(func() { w.run(ctx) })
	return nil
}

// Findings returns the current findings of all stores. It doesn't block.
func Findings(sys *actor.System) (all []Finding) {
	for _, w := range component.All[*settingsWatcher](sys) {
		all = append(all, *w.latest.Load()...)
	}
	return all
}

// run polls the store until ctx is done. If a call fails, the previous findings are kept, because
// an outage doesn't mean that the settings were fixed.
func (w *settingsWatcher) run(ctx context.Context) {
	for failing := false; ; {
		found, err := w.ask(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			w.update(found)
		case !failing:
			w.sys.Log().Warn().Err(err).Msg("can't check the database's settings for " + w.name + "; the node keeps trying")
		}
		failing = err != nil
		if await.Sleep(ctx, w.sys, interval) != nil {
			return
		}
	}
}

func (w *settingsWatcher) ask(ctx context.Context) (_ []persistence.Diagnosis, err error) {
	ctx, cancel := await.Limit(ctx, w.sys, timeout)
	defer cancel()
	defer contain.PanicAs(&err)
	return w.store.Diagnose(ctx)
}

func (w *settingsWatcher) update(found []persistence.Diagnosis) {
	before := *w.latest.Load()
	var now []Finding
	for _, d := range found[:min(len(found), maxDiagnoses)] {
		f := Finding{RuleSettings, d.Code, fmt.Sprintf("%s: %.*s", w.name, maxText, d.Problem), fmt.Sprintf("%.*s", maxText, d.Advice)}
		if d.LosesData {
			f.Rule = RuleLosesData
		}
		known := slices.ContainsFunc(before, func(b Finding) bool { return b.Rule == f.Rule && b.Code == f.Code })
		if !known && !slices.Contains(w.accepted, f.Rule) {
			w.sys.Log().Warn().Str("rule", f.Rule).Str("code", f.Code).Str("cure", f.Advice).Msg(f.Problem)
		}
		now = append(now, f)
	}
	w.latest.Store(&now)
}
