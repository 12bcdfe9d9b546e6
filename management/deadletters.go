package management

import (
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/directory"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// deadLettersPerSecond limits how many are kept, so that a flood doesn't displace what came before it.
const deadLettersPerSecond = 100

// deadLetterLog keeps the latest dead letters of a system, without the messages themselves.
// Those of the runtime's protocols, which expect losses, aren't among them, nor are publications
// without subscribers.
type deadLetterLog struct {
	sys    *actor.System
	topics *directory.Directory

	mu      sync.Mutex
	ring    ring[adminapi.DeadLetter]
	second  time.Time // when the current second began
	taken   int       // in that second
	skipped uint64
}

// deadLetterLogOf returns the dead letters of a system, and begins to collect them.
func deadLetterLogOf(sys *actor.System) (*deadLetterLog, error) {
	return actor.Extension(sys, func(sys *actor.System) (*deadLetterLog, error) {
		topics, err := directory.Of(sys)
		if err != nil {
			return nil, err
		}
		l := &deadLetterLog{sys: sys, topics: topics}
		return l, actor.Subscribe[actor.DeadLetter](sys, sys.NewRef("/management/dead-letters", l))
	})
}

// Deliver takes the event of a dead letter, on the goroutine of the sender.
func (l *deadLetterLog) Deliver(event any, _ actor.PID) error {
	d, ok := event.(actor.DeadLetter)
	if !ok || l.topics.IsUnheard(d) {
		return nil
	}
	if t, err := l.sys.Registry().Of(d.Message); err == nil && t.Control() {
		return nil
	}
	now := l.sys.Clock().Now()
	if !l.take(now) {
		return nil
	}
	body := adminapi.DeadLetter{Time: now.UTC(), Reason: d.Reason.String(), Message: "nil", To: refName(d.To), From: refName(d.From)}
	if d.Message != nil {
		body.Message = reflect.TypeOf(d.Message).String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring.add(body)
	return nil
}

// take reports whether there is room for another dead letter in this second.
func (l *deadLetterLog) take(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.second) >= time.Second {
		l.second, l.taken = now, 0
	}
	l.taken++
	if l.taken > deadLettersPerSecond {
		l.skipped++
		return false
	}
	return true
}

// latest returns up to limit dead letters, newest first.
func (l *deadLetterLog) latest(limit int) (all []adminapi.DeadLetter, skipped uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ring.latest(limit), l.skipped
}

func (l *deadLetterLog) list(w http.ResponseWriter, r *http.Request) {
	limit, err := intParam(r.URL.Query(), "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	body := adminapi.DeadLetters{Counts: map[string]uint64{}}
	for reason := actor.DropStopped; reason <= actor.DropOverloaded; reason++ {
		if n := l.sys.Dropped(reason); n > 0 {
			body.Counts[reason.String()] = n
		}
	}
	body.Letters, body.Skipped = l.latest(limit)
	writeJSON(w, http.StatusOK, body)
}
