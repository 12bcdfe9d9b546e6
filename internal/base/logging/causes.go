package logging

import (
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// causeWindow is how long a logged cause isn't logged again.
	causeWindow = time.Minute
	// In each causeWindow, a source logs at most maxVariants causes that differ only in numbers. After maxSimilar lines, the
	// source logs only causes that resemble no logged cause, up to maxCauses lines.
	maxVariants = 3
	maxSimilar  = 10
	maxCauses   = 20
	// maxCauseBytes is how much of a cause is compared.
	maxCauseBytes = 1024
)

// Causes limits the lines about failures that many subjects, such as sagas, may have together. A frequent cause doesn't hide
// another cause, even if each text has an id or a number of its own. The zero value is ready, and safe for concurrent use.
type Causes struct {
	mu      sync.Mutex
	sources map[string]*loggedCauses
}

// loggedCauses has the causes that one source has logged in its current window.
type loggedCauses struct {
	begun    time.Time
	causes   []cause
	unlogged int
}

// cause is the text of a failure, without the id of its subject.
type cause struct {
	words []string
	plain []string // the words without digits
}

// Take reports whether a failure of the subject with an id should be logged, and if so, how many failures of the source were
// suppressed since its last line. Sources are never forgotten, so they must come from the program, such as the names of steps.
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
	if !l.admits(next) {
		l.unlogged++
		return false, 0
	}
	l.causes = append(l.causes, next)
	unlogged, l.unlogged = l.unlogged, 0
	return true, unlogged
}

func (l *loggedCauses) admits(next cause) bool {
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

// resembles reports whether the other cause has at least half of the plain words of c.
func (c cause) resembles(other cause) bool {
	shared := 0
	for _, word := range c.plain {
		if slices.Contains(other.plain, word) {
			shared++
		}
	}
	return 2*shared >= len(c.plain)
}
