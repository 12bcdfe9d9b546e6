package persistence

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// An older release of an application reads payloads with fields that its types lack. A durable state keeps
// those fields when it is stored again. The state of an event-sourced actor lacks their effect, so its snapshots
// list the ignored fields: a release that knows one of the fields skips such a snapshot, and replays the events.

// ignoredFields lists the stored fields that had no effect on a state, because this release or an earlier one lacks them.
type ignoredFields []fields.Path

// ignoredNumber marks the outcome that has [ignoredFields]. Releases that don't know the outcome take it for a
// cancellation of reminders that don't exist.
const ignoredNumber = 1

func (f ignoredFields) record() outcome {
	o := outcome{id: CommandID{Number: ignoredNumber}}
	for _, path := range f {
		o.answers = append(o.answers, answer{name: string(path)})
	}
	return o
}

// cutIgnored separates the ignored fields from the other outcomes of a snapshot.
func cutIgnored(outcomes []outcome) (f ignoredFields, others []outcome) {
	if len(outcomes) == 0 || outcomes[0].id != (CommandID{Number: ignoredNumber}) {
		return nil, outcomes
	}
	for _, a := range outcomes[0].answers {
		f = append(f, fields.Path(a.name))
	}
	return f, outcomes[1:]
}

// stillIgnored returns the ignored fields of a snapshot, without those that were removed on purpose since. It
// returns an error if this release knows one of the fields.
func (a *eventSourced[S, C, E]) stillIgnored(sys *actor.System, listed ignoredFields) (still ignoredFields, err error) {
	for _, path := range listed {
		switch status := countsOf(sys).layouts.Status(sys.Registry(), path); {
		case a.cfg.Adapters.drops(path.Type()):
		case status == fields.Known:
			return nil, fmt.Errorf("it was saved by a release that lacks the field %v", path)
		case status == fields.Missing:
			still = append(still, path)
		}
	}
	return still, nil
}

// inspect notes the unknown fields of a stored event that was decoded.
func (a *eventSourced[S, C, E]) inspect(sys *actor.System, layouts *fields.Index, r *recovered[S], stored Event) {
	if !a.durableState && a.cfg.Snapshots == nil || a.cfg.Adapters.drops(stored.Name) {
		return
	}
	if r.ignored = layouts.Unknown(sys.Registry(), r.ignored, stored.Name, stored.Payload); a.durableState && len(r.ignored) > 0 {
		r.original = &Event{Name: stored.Name, Payload: stored.Payload}
	}
}

// inspectWritten notes the unknown fields of events that the actor has just stored: those that a durable state has
// kept, and those in the events that a replica has got from a newer release.
func (a *eventSourced[S, C, E]) inspectWritten(sys *actor.System, stored []Event) {
	if a.original != nil {
		a.original = &stored[len(stored)-1]
	}
	if _, foreign := a.hooks.(fields.Rewriter); foreign && a.cfg.Snapshots != nil {
		layouts := &countsOf(sys).layouts
		for _, e := range stored {
			a.ignored = layouts.Unknown(sys.Registry(), a.ignored, e.Name, e.Payload)
		}
	}
}

// keepUnknown returns the payload of the next durable state, with the unknown fields of the stored state. A state
// of another registered type starts without them.
func (a *eventSourced[S, C, E]) keepUnknown(sys *actor.System, name string, payload []byte) ([]byte, error) {
	if t, err := sys.Registry().Named(a.original.Name); err != nil || t.Name() != name {
		return payload, nil
	}
	payload, err := countsOf(sys).layouts.Keep(sys.Scope(), name, a.original.Payload, payload)
	if err != nil { // the deployment is at fault, so a feed must repeat the record instead of rejecting it
		return nil, fmt.Errorf("%w: the stored state has fields that this release lacks (%v): %w; %s", ErrUnavailable, a.ignored, err, unknownHelp)
	}
	return payload, nil
}

const unknownHelp = "run a release that has the fields, or name them in a struct tag `removed` if they were removed on purpose"

// warnOfIgnored logs that events are no longer deleted, once for each field in a system.
func (a *eventSourced[S, C, E]) warnOfIgnored(ctx *actor.Context) {
	if len(a.ignored) == 0 || !a.cfg.DeleteEvents {
		return
	}
	for _, path := range a.ignored {
		if _, logged := countsOf(ctx.System()).ignored.LoadOrStore(path, true); !logged {
			ctx.Log().Warn().Str("id", a.cfg.ID).Stringer("field", path).
				Msg("stored data has a field that this release lacks, so the events of such entities aren't deleted; " + unknownHelp)
		}
	}
}

// dropIncomplete deletes the surplus of the snapshots with ignored fields, of which newest is the last. Earlier
// snapshots and all events stay, for a release that knows the fields.
func (a *eventSourced[S, C, E]) dropIncomplete(l *idleTimeout, newest uint64) error {
	var seqs []uint64
	for to := newest - 1; to > 0; {
		older, err := a.cfg.Snapshots.LoadSnapshot(l, a.cfg.ID, to)
		if err != nil {
			return err
		}
		l.progress()
		_, outcomes, _ := unwrap(older) // a snapshot that can't be read stays
		if listed, _ := cutIgnored(outcomes); len(listed) == 0 {
			break
		}
		seqs, to = append(seqs, older.Seq), older.Seq-1
	}
	surplus := seqs[min(len(seqs), a.cfg.snapshotsKept()-1):]
	if len(surplus) == 0 {
		return nil
	}
	return a.cfg.Snapshots.DeleteSnapshots(l, a.cfg.ID, slices.Min(surplus), slices.Max(surplus))
}
