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
	profileSeconds  = 10 // default duration of a profile, in seconds
	profileLongest  = 60
	maxProfile      = 64 << 20 // maximum size of a profile, in bytes
	mutexFraction   = 10       // mutex profiles sample 1 in this many contention events
	blockedRate     = 10000    // nanoseconds of blocking per sample in a block profile
	profileKindText = "choose cpu, heap, goroutine, mutex, block or trace"
)

var errProfileTooLarge = errors.New("the recording is larger than 64 MiB; choose fewer seconds")

type profilesHandler struct {
	sys       *actor.System
	recording chan struct{} // semaphore that allows one profile recording at a time
}

// record responds with a pprof profile or an execution trace of this process, of the kind named in
// the request's URL. It responds with status 409 if another recording is in progress.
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

// recordings maps each kind of profile to the function that writes it. The heap and goroutine
// profiles are snapshots; the others record for the given duration.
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
		// Otherwise the application has already enabled mutex profiling.
		if before := runtime.SetMutexProfileFraction(-1); before == 0 {
			runtime.SetMutexProfileFraction(mutexFraction)
			defer runtime.SetMutexProfileFraction(0)
		}
		return errors.Join(sleep(ctx, during), pprof.Lookup("mutex").WriteTo(out, 0))
	},
	"block": func(ctx context.Context, out io.Writer, during time.Duration) error {
		// Go has no way to read the previous rate, so it can't be restored.
		runtime.SetBlockProfileRate(blockedRate)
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

// sleep waits for d. If ctx is done first, it returns ctx.Err().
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

// limitedBuffer is a buffer of at most max bytes. A write that would exceed the limit fails, and so
// do all later writes.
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

// profileDuration returns the recording time that a profile request specifies in query.
func profileDuration(query url.Values) time.Duration {
	// The handler rejects an invalid value.
	seconds, _ := intParam(query, "seconds", profileSeconds, 1, profileLongest)
	return time.Duration(seconds) * time.Second
}
