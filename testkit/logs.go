package testkit

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/ops/logging"
)

// Logs collects the log lines of a system, so that a test can expect them. It also
// writes them to the log of the test.
//
//	logs := testkit.NewLogs(t)
//	sys := testkit.New(t, actor.Config{Logger: logs.Logger()})
type Logs struct {
	t      testing.TB
	logger zerolog.Logger

	mu    sync.Mutex
	lines []map[string]any
}

// LogPattern matches the log lines that meet all of its conditions.
type LogPattern struct {
	// Level is the level of the line; zerolog.NoLevel matches every level.
	Level zerolog.Level
	// Message is a substring that the log message must contain. If it is empty, every message
	// matches.
	Message string
	// Fields maps the name of each field that the log line must have to a substring of its value.
	Fields map[string]string
}

// NewLogs returns an empty log.
func NewLogs(t testing.TB) *Logs {
	l := &Logs{t: t}
	console := zerolog.ConsoleWriter{Out: testWriter{t}, NoColor: true, PartsExclude: []string{zerolog.TimestampFieldName}}
	l.logger = zerolog.New(zerolog.MultiLevelWriter(l, console))
	return l
}

// Logger returns the logger whose lines are collected.
func (l *Logs) Logger() *zerolog.Logger { return &l.logger }

// Slog is [Logs.Logger] as a *slog.Logger.
func (l *Logs) Slog() *slog.Logger { return logging.NewSlog(logging.ZerologSink{Log: l.logger}) }

// Write implements io.Writer for the logger.
func (l *Logs) Write(line []byte) (int, error) {
	fields := map[string]any{}
	if err := json.Unmarshal(line, &fields); err != nil {
		return 0, fmt.Errorf("a line of the log is no JSON: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, fields)
	return len(line), nil
}

// Count returns the number of lines that match.
func (l *Logs) Count(line LogPattern) int { return l.count(line, 0) }

// Expect runs f, and fails the test unless exactly n new log lines match the pattern. If fewer have
// been written when f returns, it waits up to 10 s for the rest. It doesn't wait if n is 0.
func (l *Logs) Expect(n int, line LogPattern, f func()) {
	l.t.Helper()
	l.mu.Lock()
	from := len(l.lines)
	l.mu.Unlock()
	f()
	got := l.count(line, from)
	for end := time.Now().Add(defaultWait); got < n && time.Now().Before(end); got = l.count(line, from) {
		time.Sleep(pollEvery)
	}
	if got != n {
		l.t.Fatalf("%d lines are %+v, not %d, among:\n  %s", got, line, n, l.show(from))
	}
}

func (l *Logs) count(line LogPattern, from int) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, fields := range l.lines[from:] {
		if line.is(fields) {
			n++
		}
	}
	return n
}

func (l *Logs) show(from int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := make([]string, 0, len(l.lines)-from)
	for _, fields := range l.lines[from:] {
		lines = append(lines, fmt.Sprint(fields))
	}
	return strings.Join(lines, "\n  ")
}

func (w LogPattern) is(fields map[string]any) bool {
	text := func(key string) string {
		if v, ok := fields[key]; ok {
			return fmt.Sprint(v)
		}
		return ""
	}
	if w.Level != zerolog.NoLevel && text(zerolog.LevelFieldName) != w.Level.String() ||
		!strings.Contains(text(zerolog.MessageFieldName), w.Message) {
		return false
	}
	for key, part := range w.Fields { //det:ok all must hold
		if _, there := fields[key]; !there || !strings.Contains(text(key), part) {
			return false
		}
	}
	return true
}
