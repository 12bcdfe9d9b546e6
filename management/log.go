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
	maxWarnings = 200              // warnings and errors that are always kept
	maxVerbose  = 500              // other lines, which are kept only while somebody looks
	verboseFor  = 10 * time.Second // how long a request keeps them coming
	maxFields   = 16 << 10         // bytes of a line
)

// bufferedLine is a line with its number. The numbers of a restarted node go on higher than before.
type bufferedLine struct {
	number uint64
	actor.LogLine
}

// logBuffer keeps the latest lines of a system's log.
type logBuffer struct {
	sys *actor.System

	mu       sync.Mutex
	last     uint64
	warnings ring[bufferedLine] // from warnings on
	verbose  ring[bufferedLine]
	from     zerolog.Level // of the details
	until    time.Time     // when nobody looks at them any more
	stop     func()        // ends their collection; nil: there is none
}

// logBufferOf returns the log of a system, and begins to collect its warnings and errors.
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

// collectVerbose keeps lines of at least a level coming for a while. The mutex is locked.
func (l *logBuffer) collectVerbose(from zerolog.Level, now time.Time) {
	if from >= zerolog.WarnLevel || l.stop != nil && from > l.from && now.Before(l.until) {
		return // they come anyway
	}
	if l.stop == nil || from != l.from {
		l.end()
		l.from, l.verbose = from, ring[bufferedLine]{max: maxVerbose}
		l.stop = l.sys.FollowLog(from, l.addVerbose)
	}
	l.until = now.Add(verboseFor)
}

// addVerbose takes a line that somebody may still look at. The first one after that ends it.
func (l *logBuffer) addVerbose(line actor.LogLine) {
	if line.Level >= zerolog.WarnLevel {
		return // it is among the warnings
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

// logQuery chooses lines.
type logQuery struct {
	from         zerolog.Level
	logger, text string // text is in lower case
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

// latest returns the latest lines that a query chooses.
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
	_ = json.Unmarshal(l.Fields, &b.Fields) // a program may log what isn't JSON; the message is there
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
