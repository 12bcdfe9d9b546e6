package loadgen

import (
	"fmt"
	"html"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// WriteHTML writes a self-contained page with the text of [Result.WriteText] and a table of
// latencies and errors over time.
func (r *Result) WriteHTML(w io.Writer) error {
	var text strings.Builder
	_ = r.WriteText(&text) // a strings.Builder never fails
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\narrival\tanswered\tfailed\tp50\tp95\tp99\tmax")
	for i, p := range r.Series {
		l, at := p.Latency, time.Duration(i)*r.Interval
		fmt.Fprintf(table, "%v\t%d\t%d\t%s\t%s\t%s\t%s\n", at, l.Count, p.Errors, short(l.P50), short(l.P95), short(l.P99), short(l.Max))
	}
	_ = table.Flush()
	const page = "<!doctype html>\n<meta charset=\"utf-8\"/>\n<title>artifactstate under load</title>\n<pre>\n%s</pre>\n"
	if _, err := fmt.Fprintf(w, page, html.EscapeString(text.String())); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}
