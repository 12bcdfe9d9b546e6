package management

import (
	"context"
	"net/http"
	"time"
)

// Limits of a stream of events.
const (
	maxEventsBuffer   = 1000             // a client that falls this far behind is dropped
	writeTimeout      = 10 * time.Second // so is one that accepts no data for this long
	keepAliveInterval = 10 * time.Second // proxies close silent streams
)

// streamSlots limits the number of clients that receive server-sent events.
type streamSlots chan struct{}

// acquire takes a slot, which the caller must release. If none is free, it refuses the request.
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

// stream sends text, then texts as they come, until the client disconnects or there are no
// more.
func stream(ctx context.Context, w http.ResponseWriter, text string, texts <-chan string) {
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
				if !ok { // the node has ended, or the client was too slow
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
