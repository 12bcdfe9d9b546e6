package loadgen

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	// maxLatency is the largest latency that histograms distinguish, in microseconds.
	maxLatency   = int64(5 * time.Minute / time.Microsecond)
	maxIntervals = 600
	maxWrong     = 50
	// maxKinds limits the kinds of errors that are counted separately.
	maxKinds = 50
)

// recorder collects outcomes. It is safe for concurrent use.
type recorder struct {
	config Config

	mu        sync.Mutex // guards all of the recorder's fields except config
	start     time.Time
	width     time.Duration // length of each interval of the time series
	all       *hdrhistogram.Histogram
	failed    *hdrhistogram.Histogram
	routes    map[string]*tally
	intervals []*tally
	errors    map[string]int64
	wrong     []string
	wrongs    int64
	retries   int64
}

// tally holds the latencies and the error count of one route or one time interval.
type tally struct {
	latency *hdrhistogram.Histogram
	errors  int64
}

func newRecorder(c Config) *recorder {
	return &recorder{
		config: c,
		width:  max(time.Second, (c.Duration / maxIntervals).Round(time.Second)),
		all:    hdrhistogram.New(1, maxLatency, 3),
		failed: hdrhistogram.New(1, maxLatency, 3),
		routes: map[string]*tally{},
		errors: map[string]int64{},
	}
}

func (r *recorder) begin(start time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start = start
}

func (r *recorder) outcome(o Outcome) {
	micros := min(max(o.Done.Sub(o.Intended).Microseconds(), 1), maxLatency)
	r.mu.Lock()
	defer r.mu.Unlock()
	route, in := r.route(o.Route), r.interval(o.Intended)
	if o.Err != "" {
		r.countError(o.Err)
		route.errors++
		in.errors++
		_ = r.failed.RecordValue(micros) // micros is within bounds
		return
	}
	_ = r.all.RecordValue(micros)
	_ = route.latency.RecordValue(micros)
	_ = in.latency.RecordValue(micros)
	if o.Wrong != "" {
		r.wrongs++
		if len(r.wrong) < maxWrong {
			r.wrong = append(r.wrong, fmt.Sprintf("%s of %s/%d by %s (entity on %s), sent %.3f s after the start: %s",
				o.Route, o.User, o.Artifact, o.Target, cmp.Or(o.Host, "?"), o.Sent.Sub(r.start).Seconds(), o.Wrong))
		}
	}
}

// retried counts a failed attempt that is about to be retried.
func (r *recorder) retried(kind string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retries++
	r.countError(kind + ", retried")
}

// notSent counts a request that was dropped because too many requests were outstanding.
func (r *recorder) notSent(a arrival) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.countError("not sent: too many outstanding")
	r.route(operations[a.op].name).errors++
	r.interval(a.intended).errors++
}

// countError counts an error. The caller must hold mu.
func (r *recorder) countError(kind string) {
	if _, ok := r.errors[kind]; !ok && len(r.errors) >= maxKinds {
		kind = "of other kinds"
	}
	r.errors[kind]++
}

// route returns the tally of the named route, and creates it if necessary. The caller must hold mu.
func (r *recorder) route(name string) *tally {
	if r.routes[name] == nil {
		r.routes[name] = &tally{latency: hdrhistogram.New(1, maxLatency, 3)}
	}
	return r.routes[name]
}

// interval returns the tally of the time interval that contains at. The caller must hold mu.
func (r *recorder) interval(at time.Time) *tally {
	i := min(max(int(at.Sub(r.start)/r.width), 0), 2*maxIntervals)
	for len(r.intervals) <= i {
		// Two digits are enough here, and save memory, as there are many intervals.
		r.intervals = append(r.intervals, &tally{latency: hdrhistogram.New(1, maxLatency, 2)})
	}
	return r.intervals[i]
}

// now returns the request counts and the 99th-percentile latency so far, for a progress line.
func (r *recorder) now() (ok, failed, wrong int64, p99 time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all.TotalCount(), r.failed.TotalCount(), r.wrongs, at(r.all, 99)
}

func (r *recorder) result(elapsed time.Duration) *Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	res := &Result{
		Config: r.config, Elapsed: elapsed, Latency: latencyOf(r.all), Failures: latencyOf(r.failed),
		WrongTotal: r.wrongs, Wrong: slices.Clone(r.wrong), Retries: r.retries, Interval: r.width,
	}
	if elapsed > 0 {
		res.Throughput = float64(res.Latency.Count) / elapsed.Seconds()
	}
	for _, name := range slices.Sorted(maps.Keys(r.errors)) {
		res.Errors = append(res.Errors, ErrorCount{Kind: name, Count: r.errors[name]})
	}
	slices.SortStableFunc(res.Errors, func(a, b ErrorCount) int { return cmp.Compare(b.Count, a.Count) })
	for _, o := range operations {
		if route := r.routes[o.name]; route != nil {
			res.Routes = append(res.Routes, RouteResult{Name: o.name, Latency: latencyOf(route.latency), Errors: route.errors})
		}
	}
	for _, in := range r.intervals {
		res.Series = append(res.Series, Point{Latency: latencyOf(in.latency), Errors: in.errors})
	}
	return res
}

// at returns the given percentile of the latencies in h, or 0 if h is empty.
func at(h *hdrhistogram.Histogram, percent float64) time.Duration {
	if h.TotalCount() == 0 {
		return 0
	}
	return time.Duration(min(h.ValueAtPercentile(percent), h.Max())) * time.Microsecond
}

func latencyOf(h *hdrhistogram.Histogram) Latency {
	return Latency{
		Count: h.TotalCount(),
		P50:   at(h, 50), P95: at(h, 95), P99: at(h, 99), P999: at(h, 99.9),
		Max: at(h, 100),
	}
}
