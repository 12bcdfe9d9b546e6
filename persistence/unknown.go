package persistence

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// An older release of an application reads payloads with fields that its types lack. A durable state keeps
// those fields when it is stored again. The state of an event-sourced actor lacks their effect, so its snapshots
// list the ignored fields: a release that knows one of the fields skips such a snapshot, and replays the events.
//
// Only payloads with the mark of [fields.Index.Mark] can refuse a command or stop the deletion of events. In other
// payloads, an unknown field is most likely one that the application has removed.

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

// isReplica reports whether the actor also stores the events of other replicas.
func (a *eventSourced[S, C, E]) isReplica() bool {
	_, ok := a.hooks.(fields.Rewriter)
	return ok
}

// preserves reports whether the unknown fields of an event or a snapshot may belong to a newer release. A replica deletes
// no events, and must agree with the other replicas, so it preserves the fields of every payload.
func (a *eventSourced[S, C, E]) preserves(sys *actor.System, layouts *fields.Index, name string, payload []byte) bool {
	return layouts.IsMarked(sys.Registry(), name, payload) || a.isReplica()
}

// inspect notes the unknown fields of a stored event that was decoded.
func (a *eventSourced[S, C, E]) inspect(sys *actor.System, layouts *fields.Index, r *recovered[S], stored Event) {
	switch reg := sys.Registry(); {
	case !a.durableState && a.cfg.Snapshots == nil || a.cfg.Adapters.drops(stored.Name):
	case a.durableState:
		if len(layouts.Unknown(reg, nil, stored.Name, stored.Payload)) > 0 {
			r.original = &Event{Name: stored.Name, Payload: stored.Payload}
		}
	case a.preserves(sys, layouts, stored.Name, stored.Payload):
		r.ignored = layouts.Unknown(reg, r.ignored, stored.Name, stored.Payload)
	default:
		r.obsolete = layouts.Unknown(reg, r.obsolete, stored.Name, stored.Payload)
	}
}

// inspectWritten notes the unknown fields of events that the actor has just stored: those that a durable state has
// kept, and those in the events that a replica has got from a newer release.
func (a *eventSourced[S, C, E]) inspectWritten(sys *actor.System, stored []Event) {
	layouts := &countsOf(sys).layouts
	if last := &stored[len(stored)-1]; a.original != nil {
		a.original = nil
		if len(layouts.Unknown(sys.Registry(), nil, last.Name, last.Payload)) > 0 {
			a.original = last
		}
	}
	if a.isReplica() && a.cfg.Snapshots != nil {
		for _, e := range stored {
			a.ignored = layouts.Unknown(sys.Registry(), a.ignored, e.Name, e.Payload)
		}
	}
}

// keepUnknown returns the payload of the next durable state, with the unknown fields of the stored state. A state
// of another registered type starts without them.
func (a *eventSourced[S, C, E]) keepUnknown(ctx *actor.Context, name string, payload []byte) ([]byte, error) {
	sys := ctx.System()
	if t, err := sys.Registry().Named(a.original.Name); err != nil || t.Name() != name {
		return payload, nil
	}
	payload, dropped, err := countsOf(sys).layouts.Keep(sys.Scope(), name, a.original.Payload, payload, PayloadMax)
	if errors.Is(err, fields.ErrAmbiguous) {
		err = fmt.Errorf("%w; %s", err, keyHelp)
	}
	if err != nil { // a release with the fields accepts the command, so a feed must repeat the record instead of rejecting it
		return nil, fmt.Errorf("%w: the stored state has fields that this release lacks: %w; %s", ErrUnavailable, err, unknownHelp)
	}
	logFields(ctx, a.cfg.ID, zerolog.WarnLevel, dropped, "a command has replaced a struct, or may have, so a stored field that this release lacks is dropped; "+
		"if the struct was only edited, "+keyHelp)
	return payload, nil
}

const (
	unknownHelp = "run a release that has the fields, or name them in a struct tag `removed` if they were removed on purpose"
	keyHelp     = "tag the fields that identify the struct with `troupe:\"key\"`"
)

// loggedField is a message about a field.
type loggedField struct {
	path    fields.Path
	message string
}

// logFields logs a message once for each field in a system.
func logFields(ctx *actor.Context, id string, level zerolog.Level, paths []fields.Path, message string) {
	for _, path := range paths {
		if _, logged := countsOf(ctx.System()).logged.LoadOrStore(loggedField{path, message}, true); !logged {
			ctx.Log().WithLevel(level).Str("id", id).Stringer("field", path).Msg(message)
		}
	}
}

// warnOfIgnored logs that events are no longer deleted.
func (a *eventSourced[S, C, E]) warnOfIgnored(ctx *actor.Context) {
	if a.cfg.DeleteEvents && !a.unchecked {
		logFields(ctx, a.cfg.ID, zerolog.WarnLevel, a.ignored,
			"stored data has a field that this release lacks, so the events of such entities aren't deleted; "+unknownHelp)
	}
}

const obsoleteMessage = "data from before Troupe 0.5 has a field that this release lacks; the field counts as removed"

// checkIgnored returns those of the listed fields that occur in a marked snapshot or event up to seq. Release 0.4 also
// listed the fields of other payloads, and then deleted neither the events nor the complete snapshots.
func (a *eventSourced[S, C, E]) checkIgnored(l *idleTimeout, sys *actor.System, listed ignoredFields, seq uint64) (ignoredFields, error) {
	absent := slices.Clone(listed)
	found := func(paths []fields.Path) {
		absent = slices.DeleteFunc(absent, func(p fields.Path) bool { return slices.Contains(paths, p) })
	}
	layouts := &countsOf(sys).layouts
	for e, err := range a.cfg.Journal.Replay(l, a.cfg.ID, 1, seq) {
		if errors.Is(err, ErrCorrupt) { // the damaged event may have the fields
			return listed, nil
		}
		if err != nil {
			return nil, err
		}
		l.progress()
		if layouts.IsMarked(sys.Registry(), e.Name, e.Payload) {
			found(layouts.Unknown(sys.Registry(), nil, e.Name, e.Payload))
		}
		if len(absent) == 0 {
			return listed, nil
		}
	}
	for to := seq; to > 0; {
		older, err := a.cfg.Snapshots.LoadSnapshot(l, a.cfg.ID, to)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return nil, err
		}
		l.progress()
		if err != nil || older.Seq == 0 {
			break
		}
		if read, err := a.readSnapshot(sys, older); err == nil && !read.unchecked {
			found(read.ignored)
		}
		to = older.Seq - 1
	}
	return slices.DeleteFunc(slices.Clone(listed), func(p fields.Path) bool { return slices.Contains(absent, p) }), nil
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
