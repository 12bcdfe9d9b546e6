package multinode

import (
	"bufio"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// maxOutput is how many bytes of a stream are kept. Older lines are dropped.
	maxOutput = 4 << 20
	// maxLine is the length above which a line is split.
	maxLine = 64 << 10
	// lineCost is the memory overhead, in bytes, that each stored line adds to the length of its
	// text.
	lineCost = 64
)

// line is a line of output, with the time at which the test read it.
type line struct {
	at           time.Time
	source, text string
}

// stream is the standard output or standard error of a process. It is safe for concurrent use.
type stream struct {
	source string
	added  chan struct{} // signals a waiting reader that a line was added

	mu      sync.Mutex
	lines   []line
	size    int
	dropped int // number of old lines discarded to stay within maxOutput
	next    int // number of the line at which the next search starts
}

func newStream(source string) *stream { return &stream{source: source, added: make(chan struct{}, 1)} }

func (s *stream) add(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, line{time.Now(), s.source, text})
	for s.size += len(text) + lineCost; s.size > maxOutput; s.dropped++ {
		s.size -= len(s.lines[0].text) + lineCost
		s.lines = s.lines[1:]
	}
	select {
	case s.added <- struct{}{}:
	default:
	}
}

// take consumes lines until one matches want. It returns the first capture group, or the whole line
// if want has no group. The boolean is false if no unread line matches.
func (s *stream) take(want *regexp.Regexp) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.next = max(s.next, s.dropped); s.next < s.dropped+len(s.lines); {
		text := s.lines[s.next-s.dropped].text
		s.next++
		if groups := want.FindStringSubmatch(text); len(groups) > 1 {
			return groups[1], true
		} else if groups != nil {
			return text, true
		}
	}
	return "", false
}

// kept returns a copy of the buffered lines, and the number of older lines that were discarded.
func (s *stream) kept() (lines []line, dropped int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.lines), s.dropped
}

func merge(streams ...*stream) (all []line) {
	for _, s := range streams {
		lines, _ := s.kept()
		all = append(all, lines...)
	}
	slices.SortStableFunc(all, func(a, b line) int { return a.at.Compare(b.at) })
	return all
}

func textOf(lines []line) string {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.text)
		b.WriteByte('\n')
	}
	return b.String()
}

func readLines(r io.Reader, each func(string)) {
	buffered := bufio.NewReaderSize(r, maxLine)
	for {
		text, err := buffered.ReadSlice('\n')
		if len(text) > 0 {
			each(strings.TrimRight(string(text), "\r\n"))
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}
