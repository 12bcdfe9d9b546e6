package load

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Outcome specifies whether a request has taken effect, as far as its client knows.
type Outcome int

// A request that is in doubt may have had an effect. A refused request certainly had none.
const (
	InDoubt Outcome = iota
	Acknowledged
	Refused
)

// Result describes a finished request. Each drill fills in the fields that it checks.
type Result struct {
	Account, Key string // identify the receiver and the write
	Number       uint64 // number of the entry that an acknowledged write stored
	Began, Ended time.Time
	Outcome      Outcome
	Text         string // body of the response, or the cause of the failure
	RetryAfter   time.Duration
}

// OK reports whether the request was acknowledged.
func (r Result) OK() bool { return r.Outcome == Acknowledged }

// Took returns the duration of the request.
func (r Result) Took() time.Duration { return r.Ended.Sub(r.Began) }

// Fetch sends an HTTP request without a body, and interprets the headers that troupe.Statuses sets.
func Fetch(client *http.Client, method, url string) Result {
	began := time.Now()
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return Result{Began: began, Text: err.Error()}
	}
	response, err := client.Do(request)
	if err != nil {
		return Result{Began: began, Text: err.Error()}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil { // the headers still determine the outcome
		body = []byte(err.Error())
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After")) // 0 without the header
	r := Result{Began: began, Text: strings.TrimSpace(string(body)), RetryAfter: time.Duration(seconds) * time.Second}
	if response.StatusCode == http.StatusOK {
		r.Outcome = Acknowledged
		return r
	}
	r.Text = response.Status + ": " + r.Text
	if response.Header.Get("Troupe-Outcome") == "not-done" {
		r.Outcome = Refused
	}
	return r
}

// History collects results. It is safe for concurrent use.
type History struct {
	mu      sync.Mutex
	results []Result
}

// Add sets r.Ended to the current time, and records r.
func (h *History) Add(r Result) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r.Ended = time.Now() // under the lock, so that the results stay sorted
	h.results = append(h.results, r)
}

// All returns all results, in the order in which they ended.
func (h *History) All() []Result { return h.Since(time.Time{}) }

// Since is like [History.All], but omits the results that ended before then.
func (h *History) Since(then time.Time) []Result {
	h.mu.Lock()
	defer h.mu.Unlock()
	first, _ := slices.BinarySearchFunc(h.results, then, func(r Result, t time.Time) int { return r.Ended.Compare(t) })
	return slices.Clone(h.results[first:])
}
