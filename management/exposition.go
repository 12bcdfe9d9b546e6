package management

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// exposition builds a metrics page in the Prometheus text format, version 0.0.4.
type exposition struct{ bytes.Buffer }

var (
	labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
)

// add writes metrics to the page, with prefix before each name. A histogram is written at the
// position of its first part.
func (p *exposition) add(prefix string, metrics []Metric) {
	histograms := map[string][]Metric{} // the parts of the histograms that aren't written yet, by family
	for _, m := range metrics {
		if m.Histogram && len(m.Samples) > 0 {
			histograms[m.family()] = append(histograms[m.family()], m)
		}
	}
	for _, m := range metrics {
		switch {
		case len(m.Samples) == 0:
		case !m.Histogram:
			p.addPlain(prefix+m.Name, m)
		case histograms[m.family()] != nil:
			p.addHistogram(prefix+m.family(), histograms[m.family()])
			delete(histograms, m.family())
		}
	}
}

// addPlain writes a counter or a gauge.
func (p *exposition) addPlain(name string, m Metric) {
	kind := "gauge"
	if m.Counter {
		kind = "counter"
	}
	p.addHeader(name, m.Help, kind)
	for _, s := range m.Samples {
		p.addSample(name, s.Labels, s.Value)
	}
}

// addHistogram writes a histogram one series after the other: the buckets of a series in ascending
// order, and then its sum and its count. When Prometheus converts the page to native histograms, it
// ends a histogram at the first line with other labels. It would therefore read a series whose lines
// are apart as several incomplete histograms.
func (p *exposition) addHistogram(name string, parts []Metric) {
	help := ""
	for _, part := range parts {
		help = cmp.Or(help, part.Help)
	}
	p.addHeader(name, help, "histogram")
	for _, series := range seriesOf(parts) {
		for _, b := range series.buckets {
			p.addSample(name+bucketSuffix, append(slices.Clip(series.labels), boundLabel, b.boundText), b.count)
		}
		if series.sum != nil {
			p.addSample(name+sumSuffix, series.labels, *series.sum)
		}
		if series.count != nil {
			p.addSample(name+countSuffix, series.labels, *series.count)
		}
	}
}

func (p *exposition) addHeader(name, help, kind string) {
	fmt.Fprintf(p, "# HELP %s %s\n# TYPE %s %s\n", name, helpEscaper.Replace(help), name, kind)
}

func (p *exposition) addSample(name string, labels []string, value float64) {
	var pairs []string
	for i := 0; i+1 < len(labels); i += 2 {
		pairs = append(pairs, labels[i]+`="`+labelEscaper.Replace(labels[i+1])+`"`)
	}
	text := ""
	if len(pairs) > 0 {
		text = "{" + strings.Join(pairs, ",") + "}"
	}
	fmt.Fprintf(p, "%s%s %v\n", name, text, value)
}

// histogramSeries holds the samples of a histogram that have the same labels, apart from "le".
type histogramSeries struct {
	labels     []string // alternating names and values, without "le"
	buckets    []bucket // in ascending order of their bounds
	sum, count *float64 // nil if the histogram has no such sample for this series
}

type bucket struct {
	bound     float64
	boundText string // the bound as the label "le" spells it
	count     float64
}

// seriesOf groups the samples in the parts of one histogram by series, in the order in which the
// series first appear.
func seriesOf(parts []Metric) (all []*histogramSeries) {
	byKey := map[string]*histogramSeries{}
	for _, part := range parts {
		for _, s := range part.Samples {
			labels, boundText := cutBound(s.Labels)
			key := seriesKey(labels)
			series := byKey[key]
			if series == nil {
				series = &histogramSeries{labels: labels}
				byKey[key], all = series, append(all, series)
			}
			switch {
			case strings.HasSuffix(part.Name, sumSuffix):
				series.sum = new(s.Value)
			case strings.HasSuffix(part.Name, countSuffix):
				series.count = new(s.Value)
			default:
				bound, _ := strconv.ParseFloat(boundText, 64) // Metric.validate has checked the bounds of the program
				series.buckets = append(series.buckets, bucket{bound, boundText, s.Value})
			}
		}
	}
	for _, series := range all {
		slices.SortStableFunc(series.buckets, func(a, b bucket) int { return cmp.Compare(a.bound, b.bound) })
	}
	return all
}

type metricsHandler struct {
	cl          *cluster.Cluster
	application func() []Metric // returns the application's own metrics; may be nil
	timeout     time.Duration

	// logged is the error text from the latest collection of the application's metrics. It prevents
	// every scrape from logging the same error.
	logged atomic.Pointer[string]
}

func (h *metricsHandler) scrape(w http.ResponseWriter, r *http.Request) {
	var p exposition
	p.add(metricPrefix, Metrics(h.cl))
	if h.application != nil {
		own, err := h.applicationMetrics(r.Context())
		p.add("", own)
		text := fmt.Sprint(err)
		if last := h.logged.Swap(&text); err != nil && (last == nil || *last != text) {
			h.cl.System().Log().Error().Err(err).Msg("management: some of the program's own metrics are left out, until the program corrects them")
		}
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write(p.Bytes())
}

// applicationMetrics calls Config.Metrics and returns the valid metrics. err describes the invalid
// metrics, or the panic or timeout of the call.
func (h *metricsHandler) applicationMetrics(ctx context.Context) (valid []Metric, err error) {
	ctx, cancel := sched.WithTimeout(ctx, h.cl.System(), h.timeout)
	defer cancel()
	all, err := health.Call(ctx, h.cl.System(), func() ([]Metric, error) { return h.application(), nil })
	// histograms has the family of each histogram, and whether all its parts are valid.
	taken, histograms := map[string]bool{}, map[string]bool{}
	for _, m := range all {
		invalid := m.validate()
		_, hasOtherPart := histograms[m.family()]
		if invalid == nil && (taken[m.Name] || taken[m.family()] && !(m.Histogram && hasOtherPart)) {
			invalid = fmt.Errorf("metric %q appears twice: put all its samples into one Metric", m.Name)
		}
		if m.Histogram && (invalid != nil || !hasOtherPart) {
			histograms[m.family()] = invalid == nil
		}
		if invalid != nil {
			err = errors.Join(err, invalid)
			continue
		}
		taken[m.Name], taken[m.family()] = true, true
		valid = append(valid, m.normalized())
	}
	// Without one of its parts, a histogram would be wrong rather than missing.
	return slices.DeleteFunc(valid, func(m Metric) bool { return m.Histogram && !histograms[m.family()] }), err
}
