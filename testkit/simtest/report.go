package simtest

import (
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Size limits of the text report, chosen to fit one screen. A report exceeds them if the affected
// entities have many writes.
const (
	reportLines  = 42
	storyLines   = 34
	failureLines = 10
	lineWidth    = 170
	minText      = 40 // a step's text is never clipped to fewer characters
)

type report struct {
	run      *outcome // the run whose failure and timeline the report shows
	story    *story
	headline string
	remarks  []string
	replay   string
}

// explain shrinks a failure, runs the result again for the details, and returns the text of the
// report. others are seeds that failed at the same time.
func (s *scenario) explain(failed *outcome, others []*outcome) (text string) {
	best := failed
	defer func() {
		if p := recover(); p != nil {
			text = s.bareReport(best, p)
		}
	}()
	if !failed.v.outer {
		best = s.shrink(failed)
	}
	r := &report{run: best}
	again := s.play(take{seed: best.seed, plan: best.plan, detailed: true, about: best.w.about})
	if again.hang == "" && (again.v.identity == best.v.identity || failed.v.outer) {
		if failed.v.outer { // the test had failed already, so this run couldn't notice
			again.v.text, again.v.at, again.v.site = best.v.text, best.v.at, ""
		}
		r.run = again
	} else {
		r.remarks = append(r.remarks, "The seed didn't fail in the same way again, so the story has only faults and notes. Look for "+
			"state outside of the script, go statements, real time and map order; -sim.recorded finds the first difference.")
	}
	r.story = newStory(r.run)
	r.headline = fmt.Sprintf("seed %d fails after %s of virtual time", best.seed, seconds(r.run.v.at))
	if best != failed {
		r.headline += fmt.Sprintf("; shrunk from %d events to %s", failed.w.used.events(), best.w.used.summary())
	}
	r.replay = s.replay(best.take)
	if len(others) > 0 {
		seeds := list(others, func(o *outcome) string { return fmt.Sprint(" ", o.seed) })
		if failed.v.outer && !failed.v.exited {
			r.remarks = append(r.remarks, "The cause may also be a seed that ran at the same time:"+seeds)
		} else if !others[0].v.outer {
			r.remarks = append(r.remarks, "Other seeds that fail:"+seeds)
		}
	}
	return r.text(s.writePage(r))
}

// bareReport returns a minimal report with the seed, the replay command and the failure. It is the
// fallback if building the full report panics with the value p.
func (s *scenario) bareReport(failed *outcome, p any) string {
	r := &report{run: failed}
	return fmt.Sprintf("seed %d fails\nreplay: %s\n\nbroken:\n%s\n\nThe story is missing because of a bug in the simulator; please report it:\npanic: %v\n%s",
		failed.seed, s.replay(failed.take), r.failure(), p, debug.Stack())
}

func (u *usage) summary() string {
	text := fmt.Sprintf("%d (operations: %d, faults: %d, lost or late calls: %d", u.events(), len(u.operations), len(u.faults), len(u.mishaps))
	for _, name := range slices.Sorted(maps.Keys(u.sizes)) {
		text += fmt.Sprintf("; %s: %d", name, u.sizes[name])
	}
	return text + ")"
}

// failure returns the run's failure messages, with the source location appended to the first line.
func (r *report) failure() string {
	v := r.run.v
	first, rest, more := strings.Cut(strings.Join(v.text, "\n"), "\n")
	if v.site != "" {
		first += "  (" + v.site + ")"
	}
	if more {
		first += "\n" + rest
	}
	return strings.ToValidUTF8(first, "\uFFFD")
}

func (s *story) title() string {
	switch {
	case len(s.subjects) == 0:
		return "what happened"
	case s.guessed:
		return "the failure names no entity; the last call that went wrong is in the story of " + strings.Join(s.subjects, ", ")
	}
	return "the story of " + strings.Join(s.subjects, ", ")
}

func (r *report) text(page string) string {
	lines := []string{r.headline, "replay: " + r.replay}
	if page != "" {
		lines = append(lines, "diagram: "+page)
	}
	lines = append(append(lines, r.remarks...), "", "broken:")
	failure := strings.Split(r.failure(), "\n")
	for _, line := range failure[:min(len(failure), failureLines)] {
		lines = append(lines, clip(line, 3*lineWidth))
	}
	if more := len(failure) - failureLines; more > 0 {
		lines = append(lines, fmt.Sprintf("… and %d more lines", more))
	}
	told, omitted := r.story.tell(min(storyLines, reportLines-len(lines)-2))
	if len(told) == 0 {
		return strings.Join(lines, "\n")
	}
	title := r.story.title()
	if omitted > 0 {
		title += fmt.Sprintf(", without %d earlier steps", omitted)
	}
	lines = append(lines, "", printable(title)+":")
	width := 0
	for _, e := range told {
		width = max(width, utf8.RuneCountInString(e.place()))
	}
	for _, e := range told {
		lines = append(lines, e.line(width))
	}
	return strings.Join(lines, "\n")
}

func (e *entry) place() string {
	switch e.topic {
	case topicFault:
		return "FAULT"
	case topicRepair:
		return ""
	case topicRequest, topicCall:
		return e.column + " → " + e.peer
	}
	return e.column
}

// slowAnswer is the response time above which a report also prints when the reply arrived.
const slowAnswer = 100 * time.Millisecond

// line formats the entry as one line of the text report. If space is short, the description of a
// problem has priority over the rest of the line.
func (e *entry) line(placeWidth int) string {
	head := fmt.Sprintf("%9s  %-*s  ", seconds(e.at), placeWidth, e.place())
	var outcome, alarm string
	if e.alarm != "" {
		alarm = "  !! " + clip(e.alarm, lineWidth*2/3)
	}
	capacity := max(lineWidth-utf8.RuneCountInString(head+alarm), lineWidth/2)
	if e.outcome != "" {
		outcome = clip(" = "+e.outcome, max(capacity/2, capacity-utf8.RuneCountInString(e.text)))
	}
	if e.outcome == "" && e.alarm == "" && e.remark == "" && (e.topic == topicRequest || e.topic == topicCall) {
		outcome = " (no answer yet)"
	}
	if e.until-e.at > slowAnswer {
		outcome += " (at " + seconds(e.until) + ")"
	}
	outcome += e.repetitions() + e.remark
	return printable(head + clip(e.text, max(capacity-utf8.RuneCountInString(outcome), minText)) + outcome + alarm)
}

// repetitions returns a suffix such as " (3 times, until 1.500s)" if identical requests were merged
// into the entry, and "" otherwise.
func (e *entry) repetitions() string {
	if e.repeats == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d times, until %s)", e.repeats+1, seconds(e.repeated))
}
