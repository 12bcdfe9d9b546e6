package logging

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/rs/zerolog"
)

// StackField is the name of the log field for a stack trace. The console writer prints that field
// below the log line.
const StackField = "stack"

// CheckLogger reports an error if Config.Logger has an unsupported type or is a nil
// pointer.
func CheckLogger(l any) error {
	switch l := l.(type) {
	case nil, zerolog.Logger:
		return nil
	case *zerolog.Logger, *slog.Logger:
		if reflect.ValueOf(l).IsNil() {
			return fmt.Errorf("Config.Logger is a nil %T: leave it out for the default", l)
		}
		return nil
	}
	return fmt.Errorf("Config.Logger is a %T: must be a *slog.Logger, a *zerolog.Logger or a zerolog.Logger", l)
}

// CheckLevels returns an error if Config.LogLevels is invalid.
func CheckLevels(levels map[string]zerolog.Level) error {
	if len(levels) > maxLogLevels {
		return fmt.Errorf("Config.LogLevels has %d paths; %d may have a level", len(levels), maxLogLevels)
	}
	for _, path := range slices.Sorted(maps.Keys(levels)) {
		if !strings.HasPrefix(path, "/") {
			return fmt.Errorf("Config.LogLevels has %.100q: want the path of an actor, such as /user/shop, or / for everything", path)
		}
	}
	return nil
}

// newLogger returns a system's logger: the given one, or one that writes human-readable
// lines to standard error.
func newLogger(name string, given any, env Env) zerolog.Logger {
	switch l := given.(type) {
	case *zerolog.Logger:
		return *l
	case zerolog.Logger:
		return l
	case *slog.Logger:
		return zerolog.New(slogWriter{l.Handler(), env, false})
	}
	info, err := os.Stderr.Stat()
	terminal := err == nil && info.Mode()&os.ModeCharDevice != 0
	return zerolog.New(console(os.Stderr, terminal)).Level(zerolog.InfoLevel).Hook(timestampHook{env.Clock}).With().Str("system", name).Logger()
}

// JSONLogger returns a logger that writes JSON to standard error.
func JSONLogger(name string, clock Clock) zerolog.Logger {
	return zerolog.New(os.Stderr).Level(zerolog.InfoLevel).Hook(timestampHook{clock}).With().Str("system", name).Logger()
}

// console returns a writer of human-readable lines with timestamps in milliseconds. It prints a
// stack trace below the line to which it belongs.
func console(out *os.File, colour bool) zerolog.ConsoleWriter {
	return zerolog.ConsoleWriter{
		Out: out, TimeFormat: "15:04:05.000", NoColor: !colour, FieldsExclude: []string{StackField}, FormatExtra: writeStack,
		FormatPrepare: escapeFields,
	}
}

// escapeFields escapes the control characters that the console writer would print as they are, so
// that the text of a user can't forge a line or control the terminal. The writer quotes the values
// of ordinary fields itself.
func escapeFields(fields map[string]any) error {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := fields[name]
		switch text, isText := value.(string); {
		case !isText:
			value = escapeNested(value)
		case name == zerolog.MessageFieldName, name == zerolog.LevelFieldName, name == zerolog.TimestampFieldName, name == zerolog.CallerFieldName:
			value = escapeControls(text)
		}
		delete(fields, name)
		fields[escapeControls(name)] = value
	}
	return nil
}

// escapeNested returns an array or object that contains control characters as a JSON string, which
// the console writer then quotes. It returns any other value unchanged.
func escapeNested(value any) any {
	switch value.(type) {
	case []any, map[string]any:
		if b, err := json.Marshal(value); err == nil && strings.ContainsFunc(string(b), isControl) {
			return string(b) // the writer quotes it
		}
	}
	return value
}

// isControl reports whether r is a control character, separates lines, or changes the direction of
// text.
func isControl(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

// escapeControls replaces control characters by their escape sequences in Go.
func escapeControls(text string) string {
	if !strings.ContainsFunc(text, isControl) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if isControl(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func writeStack(fields map[string]any, line *bytes.Buffer) error {
	stack, _ := fields[StackField].(string)
	for text := range strings.Lines(stack) {
		text = strings.TrimRight(text, "\n")
		rest := strings.TrimLeft(text, "\t")
		line.WriteString("\n    " + text[:len(text)-len(rest)] + escapeControls(rest))
	}
	return nil
}

// timestampHook adds the time of the system's clock to each line. zerolog's own timestamps have no
// fractions of a second unless a process-wide setting is changed.
type timestampHook struct{ clock Clock }

func (s timestampHook) Run(e *zerolog.Event, _ zerolog.Level, _ string) {
	e.Str(zerolog.TimestampFieldName, s.clock.Now().Format(time.RFC3339Nano))
}

// traceField adds a trace to each line. As a hook, it costs little if no line is written.
type traceField string

func (t traceField) Run(e *zerolog.Event, _ zerolog.Level, _ string) { e.Str("trace", string(t)) }

// slogWriter forwards the lines of a zerolog.Logger to a log/slog handler.
type slogWriter struct {
	handler    slog.Handler
	env        Env
	unfiltered bool // whether to forward even the lines below the handler's level
}

// Write forwards a line without a level.
func (w slogWriter) Write(line []byte) (int, error) { return w.WriteLevel(zerolog.NoLevel, line) }

// WriteLevel forwards a line, unless the handler's level forbids it.
func (w slogWriter) WriteLevel(level zerolog.Level, line []byte) (n int, err error) {
	ctx, to := context.Background(), slogLevel(level)
	if !w.unfiltered && !w.handler.Enabled(ctx, to) {
		return len(line), nil
	}
	record := slog.NewRecord(w.env.Clock.Now(), to, "", 0)
	if err := readLine(line, &record); err != nil {
		return 0, err
	}
	var refused error
	err = w.env.Isolate(func() { refused = w.handler.Handle(ctx, record) })
	return len(line), cmp.Or(err, refused)
}

func slogLevel(level zerolog.Level) slog.Level {
	switch level {
	case zerolog.TraceLevel:
		return slog.LevelDebug - 4
	case zerolog.DebugLevel:
		return slog.LevelDebug
	case zerolog.WarnLevel:
		return slog.LevelWarn
	case zerolog.ErrorLevel:
		return slog.LevelError
	case zerolog.FatalLevel, zerolog.PanicLevel:
		return slog.LevelError + 4
	}
	return slog.LevelInfo
}

// readLine copies the fields of a line into a record, in order.
func readLine(line []byte, record *slog.Record) error {
	dec := json.NewDecoder(bytes.NewReader(line))
	dec.UseNumber()
	if _, err := dec.Token(); err != nil { // the opening brace
		return fmt.Errorf("read a log line: %w", err)
	}
	for dec.More() {
		key, err := dec.Token()
		if err != nil {
			return fmt.Errorf("read a log line: %w", err)
		}
		var value any
		if err := dec.Decode(&value); err != nil {
			return fmt.Errorf("read a log line: %w", err)
		}
		switch name := key.(string); name {
		case zerolog.LevelFieldName, zerolog.TimestampFieldName:
		case zerolog.MessageFieldName:
			record.Message = fmt.Sprint(value)
		default:
			record.AddAttrs(slog.Any(name, slogValue(value)))
		}
	}
	return nil
}

// slogValue returns v as a log/slog handler expects it: numbers as Go numbers, not as
// json.Number.
func slogValue(v any) any {
	n, ok := v.(json.Number)
	if !ok {
		return v
	}
	if i, err := n.Int64(); err == nil {
		return i
	}
	if u, err := strconv.ParseUint(n.String(), 10, 64); err == nil {
		return u
	}
	if f, err := n.Float64(); err == nil {
		return f
	}
	return n.String()
}
