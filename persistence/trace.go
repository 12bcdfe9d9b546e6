package persistence

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// traceTag is the prefix of the tag that stores an event's trace.
const traceTag = "troupe.trace "

// Trace returns the trace of the command that led to the event, if Config.StoreTraces was set.
func (e Event) Trace() actor.Trace {
	for _, tag := range e.Tags {
		if t, ok := strings.CutPrefix(tag, traceTag); ok {
			return actor.Trace(t)
		}
	}
	return ""
}

// addTrace adds t as a tag to each event that has fewer than [TagsMax] tags. It does nothing if t
// is empty or wouldn't be a valid tag.
func addTrace(events []Event, t actor.Trace) {
	if t == "" || len(traceTag)+len(t) > journals.NameMax || !storable(string(t)) {
		return
	}
	for i := range events {
		if e := &events[i]; len(e.Tags) < TagsMax {
			e.Tags = append(slices.Clip(e.Tags), traceTag+string(t))
		}
	}
}
