package management

import (
	"context"
	"net/http"
	"time"
)

// Limits for streams of server-sent events.
const (
	maxEventsBuffer = 1000             // events buffered before a slow client is disconnected
	writeTimeout    = 10 * time.Second // a client that blocks a write this long is disconnected
	// keepAliveInterval is the time between keep-alive comments, which prevent proxies from closing
	// an idle stream. The dashboard relies on them to notice a frozen node; see dashboard/api.js.
	keepAliveInterval = 2 * time.Second
)

// streamSlots limits the number of clients that receive server-sent events.
type streamSlots chan struct{}

// acquire reserves a slot for one stream, which the caller must release. If no slot is free, it
// writes a 503 response and returns false.
func (s streamSlots) acquire(w http.ResponseWriter, r *http.Request) bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		writeError(w, r, http.StatusServiceUnavailable, "too many clients listen already")
		return false
	}
}

func (s streamSlots) release() { <-s }

// stream writes text to w, followed by each string received from texts and by periodic keep-alive
// comments. It returns when texts is closed, ctx is done or a write fails.
func stream(ctx context.Context, w http.ResponseWriter, text string, texts <-chan string) {
	w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold the events back
	control := http.NewResponseController(w)
	ticks := time.Tick(keepAliveInterval)
	for {
		_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every server supports it
		if _, err := w.Write([]byte(text)); err != nil || control.Flush() != nil {
			return
		}
		for text = ""; text == ""; {
			var ok bool
			select {
			case text, ok = <-texts:
				if !ok { // the node has stopped, or the client was too slow
					return
				}
			case <-ticks:
				text = ":\n\n"
			case <-ctx.Done():
				return
			}
		}
	}
}
