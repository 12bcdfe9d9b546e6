package management

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	profilesPath    = "/api/v1/profiles/"
	profileSeconds  = 10 // by default
	profileLongest  = 60
	maxProfile      = 64 << 20 // bytes
	mutexFraction   = 10       // one of so many waits for a mutex is recorded
	blockedRate     = 10000    // a blocked time is recorded once for so many nanoseconds
	profileKindText = "choose cpu, heap, goroutine, mutex, block or trace"
)

var errProfileTooLarge = errors.New("the recording is larger than 64 MiB; choose fewer seconds")

type profilesHandler struct {
	sys       *actor.System
	recording chan struct{} // limits profiles to one at a time
}

// record records a profile of this process, or a trace of its execution.
func (h profilesHandler) record(w http.ResponseWriter, r *http.Request) {
	seconds, err := intParam(r.URL.Query(), "seconds", profileSeconds, 1, profileLongest)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	record := recordings[pathRest(r)]
	if record == nil {
		writeError(w, r, http.StatusNotFound, fmt.Sprintf("there is no profile %.20q: %s", pathRest(r), profileKindText))
		return
	}
	select {
	case h.recording <- struct{}{}:
		defer func() { <-h.recording }()
	default:
		writeError(w, r, http.StatusConflict, "another profile is being recorded; try again when it has ended")
		return
	}
	h.sys.Log().Warn().Str("from", cmp.Or(clientOf(r), "another node")).Str("profile", pathRest(r)).Int("seconds", seconds).
		Msg("management: a client records a profile")
	out := &limitedBuffer{max: maxProfile}
	if err = record(r.Context(), out, time.Duration(seconds)*time.Second); err == nil && out.full {
		err = errProfileTooLarge
	}
	if err != nil {
		writeError(w, r, http.StatusConflict, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = w.Write(out.Bytes())
}

// recordings write a profile. Those that watch the process do so for the given time.
var recordings = map[string]func(context.Context, io.Writer, time.Duration) error{
	"cpu": func(ctx context.Context, out io.Writer, during time.Duration) error {
		if err := pprof.StartCPUProfile(out); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
		return sleep(ctx, during)
	},
	"trace": func(ctx context.Context, out io.Writer, during time.Duration) error {
		if err := trace.Start(out); err != nil {
			return err
		}
		defer trace.Stop()
		return sleep(ctx, during)
	},
	"mutex": func(ctx context.Context, out io.Writer, during time.Duration) error {
		if before := runtime.SetMutexProfileFraction(-1); before == 0 { // otherwise the program records them anyway
			runtime.SetMutexProfileFraction(mutexFraction)
			defer runtime.SetMutexProfileFraction(0)
		}
		return errors.Join(sleep(ctx, during), pprof.Lookup("mutex").WriteTo(out, 0))
	},
	"block": func(ctx context.Context, out io.Writer, during time.Duration) error {
		runtime.SetBlockProfileRate(blockedRate) // Go doesn't tell what it was before
		defer runtime.SetBlockProfileRate(0)
		return errors.Join(sleep(ctx, during), pprof.Lookup("block").WriteTo(out, 0))
	},
	"heap":      snapshot("heap"),
	"goroutine": snapshot("goroutine"),
}

func snapshot(name string) func(context.Context, io.Writer, time.Duration) error {
	return func(_ context.Context, out io.Writer, _ time.Duration) error {
		return pprof.Lookup(name).WriteTo(out, 0)
	}
}

// sleep waits, or returns the error of ctx if that ends earlier.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// limitedBuffer keeps what is written until it is too much.
type limitedBuffer struct {
	bytes.Buffer
	max  int
	full bool
}

func (l *limitedBuffer) Write(b []byte) (int, error) {
	l.full = l.full || l.Len()+len(b) > l.max
	if l.full {
		return 0, errProfileTooLarge
	}
	return l.Buffer.Write(b)
}

// profileDuration returns how long the profile that a query asks for is recorded.
func profileDuration(query url.Values) time.Duration {
	seconds, _ := intParam(query, "seconds", profileSeconds, 1, profileLongest) // the handler refuses what is wrong
	return time.Duration(seconds) * time.Second
}
