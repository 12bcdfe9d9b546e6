package simtest

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// diskRecorder adds database reads and writes, and the starts of entities and projections, to the
// timeline of a failure report. It records only during the detailed rerun of a failed seed.
type diskRecorder struct {
	w       *World
	owners  map[string]*process                 // process that last started each entity or projection
	reads   map[*process][]persistence.Envelope // journal events that each process has read most recently
	formers map[string]*process                 // previous process of each entity or projection
	handled map[string]bool                     // handled events, keyed by projection name and event
	// starting holds the timeline entry of each entity that has started, but hasn't yet claimed its
	// persistence id in the journal.
	starting map[instanceKey]*entry
	// reminders maps the storage key of a reminder to the name that the application gave it, if the
	// two names differ.
	reminders map[reminderKey]string
}

type instanceKey struct {
	p  *process
	id string
}

// rememberedPrefix is the prefix of the persistence ids under which sharding stores its lists of
// remembered entities. Reports omit these writes.
const rememberedPrefix = "troupe-entities/"

// maxReads is how many of the events that a process has read are kept.
const maxReads = 2000

func newDiskRecorder(w *World) *diskRecorder {
	return &diskRecorder{w: w, owners: map[string]*process{}, reads: map[*process][]persistence.Envelope{}, formers: map[string]*process{},
		starting: map[instanceKey]*entry{}, handled: map[string]bool{}, reminders: map[reminderKey]string{}}
}

// writing adds a database write by p to the failure report's timeline, and returns the new entry.
// id is the affected entity, and text describes the write. It returns nil unless the run records
// details.
func (s *diskRecorder) writing(p *process, id string, text func() string) *entry {
	if !s.w.chronicle.detailed {
		return nil
	}
	return s.w.record(entry{topic: topicStored, column: p.node.name, peer: columnDatabase, id: id, text: text()})
}

// appending adds an append by p to the failure report's timeline, with the events in readable form,
// and returns the new entry. It returns nil for an empty append, for the internal ids of sharding,
// of the outbox, of the projections' holds, of replication, of feeds and of the stored fields, and if the
// run doesn't record details.
func (s *diskRecorder) appending(p *process, id string, events []persistence.Event) *entry {
	isInternal := strings.HasPrefix(id, rememberedPrefix) || outbox.IsOwnID(id) || strings.HasPrefix(id, journals.HoldsPrefix) ||
		strings.HasPrefix(id, journals.BacklogPrefix) || strings.HasPrefix(id, journals.FeedsPrefix) || strings.HasPrefix(id, journals.FieldsPrefix)
	if isInternal || len(events) == 0 { // an empty append verifies the owner
		return nil
	}
	write := s.writing(p, id, func() string {
		var all []string
		for i, e := range events {
			if !bookkeeping(e) || len(all) == 0 && i == len(events)-1 {
				all = append(all, fmt.Sprintf("#%d %s", e.Seq, decoded(p, e)))
			}
		}
		return fmt.Sprintf("%s stores %s", id, strings.Join(all, ", "))
	})
	p.attachThen(id, events, write)
	return write
}

// bookkeeping reports whether e is one of Troupe's internal records of command ids, positions or
// reminder tokens. Reports omit these, to leave space for the application's events.
func bookkeeping(e persistence.Event) bool {
	return e.Name == journals.HandledName && !slices.Contains(e.Tags, outbox.Tag)
}

// decoded describes an event, or returns its name if p can't decode it.
func decoded(p *process, e persistence.Event) string {
	if e.Name == journals.HandledName && slices.Contains(e.Tags, outbox.Tag) {
		if m, err := outbox.DecodeMessage(e.Payload); err == nil {
			return describeMessage(p, m)
		}
	}
	if p.sys != nil {
		reg := p.sys.Registry()
		if v, err := reg.Decode(codec.Scope{Registry: reg}, e.Name, e.Payload); err == nil {
			return describe(v)
		}
	}
	return e.Name
}

// describeMessage describes the record of a durable message.
func describeMessage(p *process, m outbox.Message) string {
	if m.Purpose == outbox.Dead {
		return fmt.Sprintf("the refusal of %s from %v (%s)", m.Command.Name, m.To, m.Reason)
	}
	if e, ok := m.Encrypted(); ok {
		return fmt.Sprintf("the refusal %s for %v", e.Command, m.To)
	}
	command := decoded(p, persistence.Event{Name: m.Command.Name, Payload: m.Command.Payload})
	if m.Purpose == outbox.Returned {
		return fmt.Sprintf("the refusal %s for %v (%s)", command, m.To, m.Reason)
	}
	return fmt.Sprintf("the message %s for %v", command, m.To)
}

// claimed notes in the failure report's timeline that the entity id has started in p, and recovers
// its events up to the sequence number highest.
func (s *diskRecorder) claimed(p *process, id string, highest uint64) {
	if !s.w.chronicle.detailed || strings.HasPrefix(id, rememberedPrefix) || outbox.IsOwnID(id) {
		return
	}
	e := s.starting[instanceKey{p, id}]
	if e == nil {
		e = s.spawned(p, id)
	}
	delete(s.starting, instanceKey{p, id})
	if highest > 0 {
		e.text += fmt.Sprintf(" and recovers up to #%d", highest)
	}
}

// spawned notes in the failure report's timeline that the entity id starts in p, and returns the
// new entry.
func (s *diskRecorder) spawned(p *process, id string) *entry {
	e := s.w.record(entry{topic: topicMove, column: p.node.name, id: id, text: s.arrives(p, id)})
	s.starting[instanceKey{p, id}] = e
	return e
}

// projects notes in the failure report's timeline that the named projection starts in p.
func (s *diskRecorder) projects(p *process, name string) {
	if s.w.chronicle.detailed {
		s.w.record(entry{topic: topicMove, column: p.node.name, text: s.arrives(p, "projection "+name) + " at its stored offset"})
	}
}

// arrives records that the entity or projection named what is starting in p. It returns a text for
// the report that distinguishes a first start, a restart and a move from another node.
func (s *diskRecorder) arrives(p *process, what string) string {
	before := s.owners[what]
	s.owners[what], s.formers[what] = p, before
	switch {
	case before == nil:
		return what + " starts"
	case before.node == p.node:
		return what + " starts again"
	}
	return fmt.Sprintf("%s moves here from %s", what, before.node.name)
}

// reading wraps the iterator all, so that each event that p reads is added to the timeline.
// Repeated reads aren't marked as problems, because any number of projections may read the same
// event.
func (s *diskRecorder) reading(p *process, all iter.Seq2[persistence.Envelope, error]) iter.Seq2[persistence.Envelope, error] {
	if !s.w.chronicle.detailed {
		return all
	}
	return func(yield func(persistence.Envelope, error) bool) {
		for e, err := range all {
			if err == nil {
				s.read(p, e)
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

func (s *diskRecorder) read(p *process, e persistence.Envelope) {
	s.reads[p] = append(s.reads[p][max(0, len(s.reads[p])-maxReads):], e)
	s.w.record(entry{topic: topicRead, column: p.node.name, peer: columnDatabase, id: e.PersistenceID,
		text: fmt.Sprintf("a projection reads %s #%d", e.PersistenceID, e.Seq)})
}

// saving records in the simulation's timeline that the projection name saves its offset. The
// returned entry lists the events between the old progress, from, and the new one, to. If there are
// no such events, saving returns nil.
//
// handled is true if the projection has handled the events outside the transaction that saves the
// offset. An event can then be handled twice, and saving adds a warning to the entry if one was.
func (s *diskRecorder) saving(p *process, name string, from, to projection.Progress, handled bool) *entry {
	covered := s.readBetween(p, from, to)
	if len(covered) == 0 {
		return nil
	}
	e := s.writing(p, "", func() string {
		return fmt.Sprintf("projection %s saves its offset after handling %s", name, strings.Join(covered, ", "))
	})
	if !handled {
		return e
	}
	repeated := slices.IndexFunc(covered, func(text string) bool { return s.handled[name+" "+text] })
	switch former := s.formers["projection "+name]; {
	case repeated >= 0:
		e.warn(covered[repeated] + " was handled again")
		e.rehandled = true
	case former != nil && former.crashed:
		if unsaved := s.readBetween(former, from, to); len(unsaved) > 0 {
			e.warn(fmt.Sprintf("%s was read again; %s had read it, and may have handled it, before its crash", unsaved[0], former.node.name))
		}
	}
	for _, text := range covered {
		s.handled[name+" "+text] = true
	}
	return e
}

// readBetween returns labels such as "id #3" for the events that p has read whose offsets are in
// the range (from, to].
func (s *diskRecorder) readBetween(p *process, from, to projection.Progress) (events []string) {
	listed := map[string]bool{}
	for _, e := range s.reads[p] {
		text := fmt.Sprintf("%s #%d", e.PersistenceID, e.Seq)
		if e.Offset.Compare(from.Offset) > 0 && e.Offset.Compare(to.Offset) <= 0 && !listed[text] && !bookkeeping(e.Event) {
			events, listed[text] = append(events, text), true
		}
	}
	return events
}
