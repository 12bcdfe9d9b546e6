package logging

import (
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// causeWindow is the period during which repetitions of a logged failure are suppressed.
	causeWindow = time.Minute
	// These constants limit the failures that one source logs in each causeWindow. At most
	// maxVariants failures may differ only in numbers. After maxSimilar lines, a failure is logged
	// only if it resembles none of the logged ones. maxCauses limits the total.
	maxVariants = 3
	maxSimilar  = 10
	maxCauses   = 20
	// maxCauseBytes is the length of the prefix by which the texts of failures are compared.
	maxCauseBytes = 1024
)

// Causes rate-limits log lines about failures that may affect many subjects, such as sagas, at
// once. It groups the failures by their text, so a frequent failure doesn't hide a rare one, even
// if each text contains a different id or number. The zero value is ready for use, and is safe for
// concurrent use.
type Causes struct {
	mu      sync.Mutex
	sources map[string]*loggedCauses
}

// loggedCauses holds the failures that one source has logged in the current causeWindow.
type loggedCauses struct {
	begun    time.Time
	causes   []cause
	unlogged int
}

// cause is the text of a failure, split into words. The id of the failed subject, such as a saga,
// is removed so that texts can be compared.
type cause struct {
	words []string
	plain []string // the words of the failure's text that contain no digits
}

// Take reports whether a failure with the given text should be logged. If so, unlogged is the
// number of failures of source that were suppressed since its last line. id identifies the subject
// that failed, and is ignored when texts are compared.
//
// Each source has its own limits and is never forgotten, so the set of sources must be bounded,
// like the names of a saga's steps.
func (c *Causes) Take(now time.Time, source, id, text string) (due bool, unlogged int) {
	next := causeOf(id, text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sources == nil {
		c.sources = map[string]*loggedCauses{}
	}
	l := c.sources[source]
	if l == nil {
		l = &loggedCauses{begun: now}
		c.sources[source] = l
	}
	if now.Sub(l.begun).Abs() >= causeWindow {
		l.begun, l.causes = now, nil
	}
	if !l.allows(next) {
		l.unlogged++
		return false, 0
	}
	l.causes = append(l.causes, next)
	unlogged, l.unlogged = l.unlogged, 0
	return true, unlogged
}

func (l *loggedCauses) allows(next cause) bool {
	variants := 0
	for _, logged := range l.causes {
		if slices.Equal(logged.words, next.words) {
			return false
		}
		if slices.Equal(logged.plain, next.plain) {
			variants++
		}
	}
	if variants >= maxVariants || len(l.causes) >= maxCauses {
		return false
	}
	return len(l.causes) < maxSimilar || !slices.ContainsFunc(l.causes, next.resembles)
}

func causeOf(id, text string) (c cause) {
	ofID := wordsOf(id)
	for _, word := range wordsOf(strings.Clone(text[:min(len(text), maxCauseBytes)])) {
		if slices.Contains(ofID, word) {
			continue
		}
		c.words = append(c.words, word)
		if !strings.ContainsFunc(word, unicode.IsDigit) {
			c.plain = append(c.plain, word)
		}
	}
	return c
}

func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// resembles reports whether at least half of c's words also occur in other. Words with digits are
// ignored.
func (c cause) resembles(other cause) bool {
	shared := 0
	for _, word := range c.plain {
		if slices.Contains(other.plain, word) {
			shared++
		}
	}
	return 2*shared >= len(c.plain)
}
