package loadgen

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Result is the result of a run. Latencies are measured from the time for which each request was
// scheduled.
type Result struct {
	// Config is the configuration of the run, with its defaults filled in.
	Config Config
	// Elapsed is how long the generator scheduled new requests. It excludes the wait for the last
	// answers.
	Elapsed time.Duration
	// Throughput is the number of answered requests per second of Elapsed.
	Throughput float64
	Latency    Latency
	Failures   Latency
	Routes     []RouteResult
	// Errors counts the failures by kind, most frequent first. A kind that ends in "retried" counts
	// failed attempts that were followed by a retry.
	Errors []ErrorCount
	// Retries is the number of requests that were retried after a connection failure.
	Retries int64
	// WrongTotal is the number of answers that contradict the model.
	WrongTotal int64
	// Wrong describes the first 50 wrong answers.
	Wrong []string
	// Verified is the result of reading the pairs back after the run; nil if that wasn't
	// done.
	Verified *Verification
	// Interval is the time between two points of Series.
	Interval time.Duration
	// Series holds the latencies and errors of each time interval of the run. A request belongs to
	// the interval for which it was scheduled.
	Series []Point
}

// Latency summarises a distribution of request latencies.
type Latency struct {
	Count int64
	// P50, P95, P99 and P999 are percentiles, Max is the largest value.
	P50, P95, P99, P999, Max time.Duration
}

// RouteResult holds the latencies and the number of failed requests of one HTTP route.
type RouteResult struct {
	Name    string
	Latency Latency
	Errors  int64
}

// ErrorCount is the number of failures of one kind.
type ErrorCount struct {
	Kind  string
	Count int64
}

// Point holds the latencies and errors of one time interval of a run.
type Point struct {
	// Latency summarises the answered requests that were scheduled in the interval.
	Latency Latency
	// Errors is the number of failed requests that were scheduled in the interval.
	Errors int64
}

// Failed returns the number of requests that finally failed, including those that were never sent.
// It doesn't count a request whose retry succeeded.
func (r *Result) Failed() int64 {
	var n int64
	for _, route := range r.Routes {
		n += route.Errors
	}
	return n
}

// WrongAnswers returns the number of answers that contradicted the expected state, during the run
// or in the final check by [Generator.Verify].
func (r *Result) WrongAnswers() int64 {
	if r.Verified == nil {
		return r.WrongTotal
	}
	return r.WrongTotal + int64(len(r.Verified.Wrong))
}

// WriteText writes the result as text for a terminal.
func (r *Result) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "users         %d (%d pairs each), ramping for %v\n", r.Config.Users, r.Config.PairsPerUser, r.Config.Ramp)
	fmt.Fprintf(&b, "requests      %d answered, %d failed in %v\n", r.Latency.Count, r.Failed(), r.Elapsed.Round(time.Millisecond))
	fmt.Fprintf(&b, "throughput    %.1f/s\n", r.Throughput)
	fmt.Fprintf(&b, "latency       p50 %s  p95 %s  p99 %s  p99.9 %s  max %s\n",
		short(r.Latency.P50), short(r.Latency.P95), short(r.Latency.P99), short(r.Latency.P999), short(r.Latency.Max))
	if r.Failures.Count > 0 {
		fmt.Fprintf(&b, "failures      p50 %s  max %s\n", short(r.Failures.P50), short(r.Failures.Max))
	}
	b.WriteString("\n")
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "route\tanswered\tfailed\tp50\tp95\tp99\tmax")
	for _, route := range r.Routes {
		l := route.Latency
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%s\t%s\t%s\n", route.Name, l.Count, route.Errors,
			short(l.P50), short(l.P95), short(l.P99), short(l.Max))
	}
	_ = table.Flush() // a strings.Builder never fails
	b.WriteString("\n")
	r.writeVerdict(&b)
	_, err := io.WriteString(w, b.String())
	return err
}

func (r *Result) writeVerdict(b *strings.Builder) {
	if len(r.Errors) == 0 {
		b.WriteString("errors        none\n")
	}
	for i, e := range r.Errors {
		head := "errors"
		if i > 0 {
			head = ""
		}
		fmt.Fprintf(b, "%-13s %d %s\n", head, e.Count, e.Kind)
	}
	if v := r.Verified; v != nil {
		fmt.Fprintf(b, "read back     %d pairs, %d wrong", v.Pairs, len(v.Wrong))
		if v.Unsure > 0 {
			fmt.Fprintf(b, ", %d with a failed set in doubt", v.Unsure)
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(b, "wrong answers %d\n", r.WrongAnswers())
	wrong := r.Wrong
	if r.Verified != nil {
		wrong = append(wrong[:len(wrong):len(wrong)], r.Verified.Wrong...)
	}
	for i, text := range wrong {
		if i == maxWrong {
			b.WriteString("  …\n")
			break
		}
		fmt.Fprintf(b, "  %s\n", text)
	}
}

// short formats the latency d with about three significant digits.
func short(d time.Duration) string {
	switch {
	case d == 0:
		return "–"
	case d < time.Millisecond:
		return fmt.Sprintf("%d µs", d.Microseconds())
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond))
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
	case d < time.Second:
		return fmt.Sprintf("%.0f ms", float64(d)/float64(time.Millisecond))
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}
