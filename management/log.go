package management

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const (
	maxWarnings = 200 // number of recent warnings and errors kept
	// maxVerbose is the number of recent log lines below the warning level that are kept while a
	// client is reading the log.
	maxVerbose = 500
	// verboseFor is how long log lines below the warning level are collected after a client last
	// requested them.
	verboseFor = 10 * time.Second
	maxFields  = 16 << 10 // maximum size of a log line's fields, in bytes
)

// bufferedLine is a log line with a sequence number, which clients use as a cursor. Numbering
// starts at the current Unix time in microseconds, so the numbers keep increasing across a restart
// of the node.
type bufferedLine struct {
	number uint64
	actor.LogLine
}

// logBuffer keeps the latest lines of a system's log.
type logBuffer struct {
	sys *actor.System

	mu       sync.Mutex
	last     uint64
	warnings ring[bufferedLine] // log lines at the warning level or above
	verbose  ring[bufferedLine]
	from     zerolog.Level // lowest log level that is being collected
	until    time.Time     // time after which log lines below the warning level are no longer collected
	// Stops collecting log lines below the warning level; nil if they aren't being collected.
	stop func()
}

// logBufferOf returns the logBuffer of sys. The first call creates the buffer and starts collecting
// warnings and errors.
func logBufferOf(sys *actor.System) (*logBuffer, error) {
	return actor.Extension(sys, func(sys *actor.System) (*logBuffer, error) {
		l := &logBuffer{sys: sys, last: uint64(sys.Clock().Now().UnixMicro()), warnings: ring[bufferedLine]{max: maxWarnings}}
		sys.FollowLog(zerolog.WarnLevel, func(line actor.LogLine) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.add(&l.warnings, line)
		})
		return l, nil
	})
}

func (l *logBuffer) add(in *ring[bufferedLine], line actor.LogLine) {
	if len(line.Fields) > maxFields {
		line.Fields = fmt.Appendf(nil, `{"fields":"%d bytes, too many to show"}`, len(line.Fields))
	}
	l.last++
	in.add(bufferedLine{l.last, line})
}

// collectVerbose starts or extends the collection of log lines at level from and above, for the
// duration verboseFor. It does nothing if from is the warning level or higher, or if a lower level
// is already being collected. The caller must hold l.mu.
func (l *logBuffer) collectVerbose(from zerolog.Level, now time.Time) {
	if from >= zerolog.WarnLevel || l.stop != nil && from > l.from && now.Before(l.until) {
		return // these lines are already being collected
	}
	if l.stop == nil || from != l.from {
		l.end()
		l.from, l.verbose = from, ring[bufferedLine]{max: maxVerbose}
		l.stop = l.sys.FollowLog(from, l.addVerbose)
	}
	l.until = now.Add(verboseFor)
}

// addVerbose buffers a log line below the warning level. If no client has requested such lines for
// verboseFor, it stops the collection instead.
func (l *logBuffer) addVerbose(line actor.LogLine) {
	if line.Level >= zerolog.WarnLevel {
		return // already collected in l.warnings
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if line.Time.After(l.until) {
		l.end()
		return
	}
	l.add(&l.verbose, line)
}

func (l *logBuffer) end() {
	if l.stop != nil {
		l.stop()
		l.stop, l.verbose = nil, ring[bufferedLine]{}
	}
}

// logQuery holds the filters of a request for log lines.
type logQuery struct {
	from zerolog.Level
	// Filters for log lines: logger is a prefix of the actor's path, and text is a lower-case
	// substring of the line.
	logger, text string
	after        uint64
	limit        int
}

func logQueryOf(r *http.Request) (q logQuery, err error) {
	var errAfter, errLimit error
	q.logger, q.text = strings.TrimSuffix(loggerOf(r), "/"), strings.ToLower(r.FormValue("text"))
	if after := r.FormValue("after"); after != "" {
		q.after, errAfter = strconv.ParseUint(after, 10, 64)
		if errAfter != nil {
			errAfter = fmt.Errorf("after is %.20q: want next from an earlier answer", after)
		}
	}
	q.limit, errLimit = intParam(r.Form, "limit", pageSize, 1, maxPage)
	var known bool
	q.from, known = levelOf(cmp.Or(r.FormValue("level"), "INFO"))
	if !known {
		err = errors.New("unknown level: choose TRACE, DEBUG, INFO, WARN or ERROR")
	}
	return q, errors.Join(err, errAfter, errLimit)
}

// latest returns the newest buffered lines that match q, oldest first. If q asks for levels below
// warning, it also starts or extends their collection.
func (l *logBuffer) latest(q logQuery) adminapi.Log {
	l.mu.Lock()
	l.collectVerbose(q.from, l.sys.Clock().Now())
	body := adminapi.Log{Lines: []adminapi.LogLine{}, Next: l.last}
	verbose := l.verbose.latest(maxVerbose)
	kept := append(l.warnings.latest(maxWarnings), verbose...)
	l.mu.Unlock()
	if len(verbose) == maxVerbose && q.after > 0 && q.after < verbose[maxVerbose-1].number {
		body.Gap = true
	}
	slices.SortFunc(kept, func(a, b bufferedLine) int { return cmp.Compare(b.number, a.number) })
	for _, line := range kept {
		if line.number <= q.after {
			break
		}
		if line.Level < q.from || q.text != "" && !line.contains(q.text) {
			continue
		}
		shown := line.body()
		if q.logger != "" && shown.Logger != q.logger && !strings.HasPrefix(shown.Logger, q.logger+"/") {
			continue
		}
		if len(body.Lines) == q.limit {
			body.Gap = body.Gap || q.after > 0
			break
		}
		body.Lines = append(body.Lines, shown)
	}
	slices.Reverse(body.Lines)
	return body
}

func (l bufferedLine) contains(text string) bool {
	return strings.Contains(strings.ToLower(l.Message), text) || bytes.Contains(bytes.ToLower(l.Fields), []byte(text))
}

func (l bufferedLine) body() adminapi.LogLine {
	b := adminapi.LogLine{Time: l.Time.UTC(), Level: levelName(l.Level), Message: l.Message, Fields: map[string]json.RawMessage{}}
	_ = json.Unmarshal(l.Fields, &b.Fields) // if the fields aren't valid JSON, still show the message
	_ = json.Unmarshal(b.Fields["actor"], &b.Logger)
	for _, known := range []string{"level", "actor", "system", zerolog.TimestampFieldName} {
		delete(b.Fields, known)
	}
	return b
}

func (l *logBuffer) list(w http.ResponseWriter, r *http.Request) {
	q, err := logQueryOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, l.latest(q))
}
