package management

import (
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// deadLettersPerSecond is the maximum number of dead letters recorded per second, so that a flood
// doesn't immediately evict the earlier entries.
const deadLettersPerSecond = 100

// deadLetterLog records the latest dead letters of an actor system, without the content of the
// messages. It ignores the runtime's control messages, whose protocols tolerate loss, and
// publications to topics without subscribers.
type deadLetterLog struct {
	sys    *actor.System
	topics *directory.Directory

	mu      sync.Mutex
	ring    ring[adminapi.DeadLetter]
	second  time.Time // start of the current one-second rate-limit window
	taken   int       // dead letters seen in the current rate-limit window
	skipped uint64
}

// deadLetterLogOf returns the deadLetterLog of sys. The first call creates the log and starts
// recording.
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

// Deliver records an [actor.DeadLetter] event. It runs on the sender's goroutine.
func (l *deadLetterLog) Deliver(event any, _ actor.PID) error {
	d, ok := event.(actor.DeadLetter)
	if !ok || l.topics.IsUnheard(d) {
		return nil
	}
	if t, err := l.sys.Registry().Of(d.Message); err == nil && t.Control() {
		return nil
	}
	now := l.sys.Clock().Now()
	if !l.allowNext(now) {
		return nil
	}
	body := adminapi.DeadLetter{
		Time: now.UTC(), Reason: d.Reason.String(), Message: "nil", To: refName(d.To), From: refName(d.From),
		ToDescription: refDescription(d.To), FromDescription: refDescription(d.From),
	}
	if d.Message != nil {
		body.Message = reflect.TypeOf(d.Message).String()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring.add(body)
	return nil
}

// allowNext counts one dead letter against the per-second limit, and reports whether it may be
// recorded.
func (l *deadLetterLog) allowNext(now time.Time) bool {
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

// latest returns up to limit dead letters, newest first. skipped is the total number that weren't
// recorded because of the rate limit.
func (l *deadLetterLog) latest(limit int) (all []adminapi.DeadLetter, skipped uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ring.latest(limit), l.skipped
}

// deadLettersHandler serves the dead letters of this node, together with the other nodes that they concern.
type deadLettersHandler struct {
	cl      *cluster.Cluster
	log     *deadLetterLog
	history *eventHistory
}

// causedByFailures lists the reasons that the failure of a member can cause.
var causedByFailures = []string{
	actor.DropUnreachable.String(), actor.DropQuarantined.String(), actor.DropConnectionLost.String(),
	actor.DropBufferFull.String(), actor.DropBackpressure.String(),
}

func (h deadLettersHandler) list(w http.ResponseWriter, r *http.Request) {
	limit, err := intParam(r.URL.Query(), "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	body := adminapi.DeadLetters{Counts: map[string]uint64{}, Towards: h.towards()}
	for reason := actor.DropStopped; reason <= actor.DropOverloaded; reason++ {
		if n := h.cl.System().Dropped(reason); n > 0 {
			body.Counts[reason.String()] = n
		}
	}
	body.Letters, body.Skipped = h.log.latest(limit)
	failures := h.history.failures()
	for i, l := range body.Letters {
		if slices.Contains(causedByFailures, l.Reason) {
			body.Letters[i].FailedNode = failures.around(l.Time)
		}
	}
	writeJSON(w, http.StatusOK, body)
}

// towards counts the messages that remoting has dropped, by reason and by the node that they were meant
// for. Unlike the list of dead letters, it includes the messages of Troupe's own protocols.
func (h deadLettersHandler) towards() map[string]map[string]uint64 {
	all := map[string]map[string]uint64{}
	for _, peer := range h.cl.Remote().PeerStats() {
		for reason, n := range peer.Dropped {
			if all[reason.String()] == nil {
				all[reason.String()] = map[string]uint64{}
			}
			all[reason.String()][peer.Addr] += n
		}
	}
	return all
}

func serveReasons(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, adminapi.Reasons{Reasons: adminapi.AllReasons})
}
