package simtest

import (
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// maxSubjects is the maximum number of entities on which a failure report focuses.
const maxSubjects = 3

// faultReach is how far a report looks back for faults before the first step that involves the
// affected entities.
const faultReach = 20 * time.Second

// story selects the timeline entries that a failure report shows. It focuses on its subjects: the
// entities or nodes that the failure concerns.
type story struct {
	entries  []*entry // the run's timeline up to the moment of the failure
	subjects []string // ids on which the report focuses; empty means no filter
	// guessed is set if the failure message named no entity, so the report focuses on those of the
	// last step that went wrong.
	guessed bool
	// shrunk is set if shrinking left so few operations and faults that all of them are probably
	// relevant to the failure.
	shrunk bool
	// about marks the entries that mention an entity on which the report focuses. related marks the
	// entries of other entities that those entries mention.
	about, related map[*entry]bool
	from, to       time.Duration // time span of the steps on which the report focuses
}

// maxShrunk is the largest number of operations and faults for which the report of a shrunk run
// treats all of them as relevant.
const maxShrunk = 30

func newStory(o *outcome) *story {
	p := o.plan
	shrunk := (p.operations != nil || p.faults != nil || p.mishaps != nil || p.until > 0) && o.w.used.events() <= maxShrunk
	s := &story{subjects: o.w.about, shrunk: shrunk, about: map[*entry]bool{}, related: map[*entry]bool{}}
	s.entries = slices.DeleteFunc(slices.Clone(o.w.chronicle.entries), func(e *entry) bool { return e.at > o.v.at })
	if shrunk {
		s.markEarlyAnswers()
	}
	ids := s.ids()
	if len(s.subjects) == 0 {
		s.subjects = s.named(o.v.text[0], ids)
	}
	for i := len(s.entries) - 1; i >= 0 && len(s.subjects) == 0 && !shrunk; i-- {
		if e := s.entries[i]; e.alarm != "" {
			s.subjects, s.guessed = s.named(e.text, ids), true
		}
	}
	s.foldRequests()
	var texts strings.Builder
	for _, e := range s.entries {
		if e.topic <= topicRepair || len(s.subjects) > 0 && !e.mentions(s.subjects) {
			continue
		}
		if len(s.about) == 0 {
			s.from = e.at
		}
		s.about[e], s.to = true, max(s.to, e.at, e.until)
		if e.main() && len(s.subjects) > 0 && e.id != "" {
			texts.WriteString(e.id + " " + e.text + "\n")
		}
	}
	if len(s.about) == 0 || len(s.subjects) == 0 {
		s.to = o.v.at
	}
	others := slices.DeleteFunc(ids, func(id string) bool { return numeric(id) || !mentions(texts.String(), id) })
	others = others[:min(len(others), 5*maxSubjects)]
	for _, e := range s.entries {
		s.related[e] = e.main() && e.at >= s.from && e.at <= s.to && e.mentions(others)
	}
	return s
}

// foldRequests shortens the report by merging repeated identical requests into the first one's
// entry. It merges them only if they received the same reply, and no fault or other relevant step
// occurred in between.
func (s *story) foldRequests() {
	var changes []time.Duration // ascending times of the steps that prevent merging
	for _, e := range s.entries {
		concerns := len(s.subjects) == 0 || e.mentions(s.subjects)
		if e.topic <= topicRepair || concerns && e.main() && (e.topic != topicRequest || e.alarm != "") {
			changes = append(changes, e.at)
		}
	}
	firsts := map[string]*entry{} // entry to merge into, for each request text
	for i, e := range s.entries {
		if e.topic != topicRequest || e.alarm != "" || e.done == 0 {
			continue
		}
		if first := firsts[e.text]; first != nil && first.outcome == e.outcome {
			if next, _ := slices.BinarySearch(changes, first.at); next == len(changes) || changes[next] > e.done {
				first.repeats, first.repeated, s.entries[i] = first.repeats+1, e.at, nil
				continue
			}
		}
		firsts[e.text] = e
	}
	s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool { return e == nil })
}

// markEarlyAnswers adds a remark to each write that seems to have happened after its request was
// already answered. The heuristic is that a request that mentions the entity has just succeeded
// without a write, and no other request is waiting. The write isn't marked as an error, because
// sagas, reminders and durable messages legitimately write after the reply.
func (s *story) markEarlyAnswers() {
	steps := slices.DeleteFunc(slices.Clone(s.entries), func(e *entry) bool { return e.topic != topicRequest && e.topic != topicStored })
	for _, write := range steps {
		if write.topic != topicStored || write.id == "" {
			continue
		}
		id, awaited := write.id[strings.IndexByte(write.id, '/')+1:], false
		var early *entry
		for _, r := range steps {
			switch {
			case r.topic != topicRequest || r.lost || r.at > write.at || !mentions(r.text, id):
			case r.done == 0 || write.done > 0 && r.done >= write.done:
				awaited = true
			case r.done >= write.at-slowAnswer && !strings.HasPrefix(r.outcome, "error: ") && !slices.ContainsFunc(steps, func(e *entry) bool {
				return e.id == write.id && e.done > r.at && e.done <= r.done
			}):
				early = r
			}
		}
		if early != nil && !awaited {
			write.note("a request was answered before this write")
		}
	}
}

// ids returns the ids of all entities, without their types.
func (s *story) ids() []string {
	set := map[string]bool{}
	for _, e := range s.entries {
		if id := e.id[strings.IndexByte(e.id, '/')+1:]; id != "" {
			set[id] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// named extracts from text the ids on which the report should focus. It prefers the entity ids in
// ids that contain a letter. Failing that, it uses words that look like ids and occur in the
// timeline. Purely numeric ids are the last resort, because a number in text may be a quantity.
func (s *story) named(text string, ids []string) []string {
	var names, numbers []string
	for _, id := range ids {
		switch {
		case !mentions(text, id):
		case numeric(id):
			numbers = append(numbers, id)
		default:
			names = append(names, id)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return strings.Index(text, a) - strings.Index(text, b) })
	if len(names) == 0 {
		for _, word := range strings.FieldsFunc(text, func(r rune) bool { return !alphanumeric(r) && r != '-' && r != '_' }) {
			first, _ := utf8.DecodeRuneInString(word)
			if unicode.IsLetter(first) && strings.ContainsFunc(word, unicode.IsDigit) && !slices.Contains(names, word) &&
				slices.ContainsFunc(s.entries, func(e *entry) bool { return e.topic != topicProtocol && mentions(e.text, word) }) {
				names = append(names, word)
			}
		}
	}
	if len(names) == 0 {
		names = numbers
	}
	return names[:min(len(names), maxSubjects)]
}

// maxEssentials is the maximum number of writes and moves of the affected entities that a report
// shows regardless of its normal size limit.
const maxEssentials = 200

// essentials returns the entries that a report always shows: the most recent writes and moves of
// the affected entities, up to maxEssentials.
func (s *story) essentials() map[*entry]bool {
	all := map[*entry]bool{}
	for _, e := range slices.Backward(s.entries) {
		if len(all) < maxEssentials && s.about[e] && (e.topic == topicStored || e.topic == topicMove) && mentionsAny(e.id, s.subjects) {
			all[e] = true
		}
	}
	return all
}

// tell selects the most relevant entries for a report, and returns them in time order, with the
// number of relevant steps that it omitted. It normally selects at most capacity entries. The limit
// grows if the writes and moves that are always shown would take more than three quarters of it.
func (s *story) tell(capacity int) (told []*entry, omitted int) {
	chosen, detailed := s.essentials(), capacity > storyLines
	maxAlarms, maxFaults := capacity/3, capacity/4
	capacity = max(capacity, len(chosen)+capacity/4)
	// add selects matching entries, newest first, and no more than most. The calls below are in
	// order of priority.
	add := func(most int, match func(e *entry) bool) {
		for _, e := range slices.Backward(s.entries) {
			if most > 0 && len(chosen) < capacity && !chosen[e] && match(e) {
				chosen[e] = true
				most--
			}
		}
	}
	fault := func(e *entry) bool {
		return e.topic == topicFault && (s.shrunk || e.at >= s.from-faultReach && e.at <= s.to)
	}
	add(maxAlarms, func(e *entry) bool {
		return s.about[e] && (e.alarm != "" || e.topic == topicLog && len(s.subjects) > 0)
	})
	add(2, func(e *entry) bool { return e.rehandled && e.at <= s.to })
	add(maxAlarms, func(e *entry) bool { return s.about[e] && e.remark != "" && len(s.subjects) > 0 })
	add(maxFaults, fault)
	add(capacity, func(e *entry) bool { return s.about[e] && e.main() })
	add(capacity, fault)
	add(capacity, func(e *entry) bool { return e.leap && e.at >= s.from && e.at <= s.to })
	if first := slices.IndexFunc(s.entries, func(e *entry) bool { return chosen[e] && fault(e) }); first >= 0 {
		add(capacity, func(e *entry) bool { return e.topic == topicRepair && e.at > s.entries[first].at && e.at <= s.to })
	}
	add(capacity, func(e *entry) bool { return s.related[e] })
	add(capacity, func(e *entry) bool { return s.shrunk && (e.main() && e.topic != topicMove || e.alarm != "") })
	// Messages mostly repeat the requests and writes. Add them only to the HTML page, or if the
	// report would otherwise show very little.
	if thin := len(chosen) < 5 || len(s.subjects) > 0 && !slices.ContainsFunc(s.entries, func(e *entry) bool {
		return chosen[e] && e.topic == topicStored
	}); thin || detailed {
		add(capacity, func(e *entry) bool { return s.about[e] && e.topic != topicProtocol })
	}
	if !slices.ContainsFunc(s.entries, func(e *entry) bool { return chosen[e] && (e.topic == topicRequest || e.topic == topicCall) }) {
		add(capacity, func(e *entry) bool { return s.about[e] })
	}
	for _, e := range s.entries {
		if chosen[e] {
			told = append(told, e)
		} else if s.about[e] && e.main() {
			omitted++
		}
	}
	return told, omitted
}

// main reports whether the entry is one of the main steps of a report: a note, a request, a service
// call, a write or a move.
func (e *entry) main() bool { return e.topic >= topicNote && e.topic <= topicMove }

func (e *entry) mentions(words []string) bool {
	return mentionsAny(e.id, words) || mentionsAny(e.text, words) || mentionsAny(e.outcome, words)
}

func mentionsAny(text string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return mentions(text, word) })
}

// mentions reports whether word occurs in text, other than within a longer word or number: order-1
// doesn't occur in order-17.
func mentions(text, word string) bool {
	first, _ := utf8.DecodeRuneInString(word)
	last, _ := utf8.DecodeLastRuneInString(word)
	for from := 0; word != ""; from++ {
		i := strings.Index(text[from:], word)
		if i < 0 {
			break
		}
		from += i
		before, _ := utf8.DecodeLastRuneInString(text[:from])
		after, _ := utf8.DecodeRuneInString(text[from+len(word):])
		if !(alphanumeric(first) && (alphanumeric(before) || before == '#')) && !(alphanumeric(last) && alphanumeric(after)) {
			return true
		}
	}
	return false
}

func alphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

func numeric(id string) bool { return !strings.ContainsFunc(id, unicode.IsLetter) }
