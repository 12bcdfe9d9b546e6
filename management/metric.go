package management

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
)

// Metric is a named set of samples in the Prometheus data model: a gauge, a counter or one part of
// a histogram.
type Metric struct {
	// Name is the name of the metric. For Troupe's own metrics, it excludes the prefix troupe_,
	// which /metrics adds.
	Name string
	// Help describes the metric in one sentence.
	Help string
	// Counter indicates that the metric only increases during the lifetime of the process. If it is
	// false, the metric is a gauge.
	Counter bool
	// Histogram indicates that the metric is one of the three parts of a histogram. The parts are
	// consecutive metrics whose names end in _bucket, _sum and _count, in that order. Each part is
	// also a counter, and all three list their series in the same order. In a _bucket sample, "le"
	// is the last label, and the last bucket of each series is +Inf.
	Histogram bool
	// Samples holds the metric's values, one for each combination of labels. It may be empty.
	Samples []Sample
}

// Sample is a value of a [Metric].
type Sample struct {
	// Value is the sample's value. Its unit is the suffix of the metric's name, such as _seconds;
	// without such a suffix, it is a plain number.
	Value float64
	// Labels holds alternating label names and values, such as {"type", "cart"}.
	Labels []string
}

// normalized returns a copy of m that every collector accepts: its strings are valid UTF-8, and
// each series appears once. Samples with the same labels are merged, into their sum for a counter
// and their maximum for a gauge.
func (m Metric) normalized() Metric {
	samples, index := m.Samples[:0:0], map[string]int{}
	for _, s := range m.Samples {
		if slices.ContainsFunc(s.Labels, func(text string) bool { return !utf8.ValidString(text) }) {
			s.Labels = slices.Clone(s.Labels)
			for i, text := range s.Labels {
				s.Labels[i] = validText(text)
			}
		}
		key := seriesKey(s.Labels)
		switch at, seen := index[key]; {
		case !seen:
			index[key], samples = len(samples), append(samples, s)
		case m.Counter:
			samples[at].Value += s.Value
		default:
			samples[at].Value = max(samples[at].Value, s.Value)
		}
	}
	m.Help, m.Samples = validText(m.Help), samples
	return m
}

// seriesKey returns a map key for the series with the given labels. Like Prometheus, it ignores the
// order of the labels, and labels with empty values.
func seriesKey(labels []string) string {
	var pairs []string
	for i := 0; i+1 < len(labels); i += 2 {
		if labels[i+1] != "" {
			pairs = append(pairs, labels[i]+"="+labels[i+1])
		}
	}
	slices.Sort(pairs)
	return strings.Join(pairs, "\xff")
}

var (
	metricName = regexp.MustCompile(`^[a-zA-Z_:][a-zA-Z0-9_:]*$`)
	labelName  = regexp.MustCompile(`^([a-zA-Z]|_[a-zA-Z0-9])[a-zA-Z0-9_]*$`)
)

// validate returns an error if the application metric m has a name or label that is invalid in the
// Prometheus format, or uses Troupe's reserved prefix.
func (m Metric) validate() error {
	switch {
	case !metricName.MatchString(m.Name):
		return fmt.Errorf("metric %.80q: a name has letters, digits, _ and :, and doesn't begin with a digit", m.Name)
	case strings.HasPrefix(m.Name, metricPrefix):
		return fmt.Errorf("metric %.80q: the prefix %s is reserved", m.Name, metricPrefix)
	case m.Histogram && m.family() == m.Name:
		return fmt.Errorf("metric %.80q: the parts of a histogram end with _bucket, _sum and _count", m.Name)
	}
	for _, s := range m.Samples {
		names := map[string]bool{}
		for label := range slices.Chunk(s.Labels, 2) {
			if len(label) < 2 || !labelName.MatchString(label[0]) || names[label[0]] {
				return fmt.Errorf("metric %.80q: label %.80q needs a value, and a unique name of letters, digits and _", m.Name, label[0])
			}
			names[label[0]] = true
		}
	}
	return nil
}

const metricPrefix = "troupe_"

// family returns the name of m's metric family: m.Name, without the suffix _bucket, _sum or _count
// if m is part of a histogram.
func (m Metric) family() string {
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		if name, ok := strings.CutSuffix(m.Name, suffix); ok && m.Histogram {
			return name
		}
	}
	return m.Name
}

type metrics []Metric

func (m *metrics) gauge(name, help string, samples ...Sample) {
	*m = append(*m, Metric{Name: name, Help: help, Samples: samples})
}

func (m *metrics) counter(name, help string, samples ...Sample) {
	*m = append(*m, Metric{Name: name, Help: help, Counter: true, Samples: samples})
}

// sampleValue returns a sample with the value n and no labels.
func sampleValue[N int | int64 | uint64](n N) Sample { return Sample{Value: float64(n)} }

func sampleFlag(b bool) Sample {
	if b {
		return sampleValue(1)
	}
	return sampleValue(0)
}

// histogram accumulates the samples of a histogram metric, with one series for each actor type or
// entity type.
type histogram struct{ buckets, sums, counts []Sample }

func (h *histogram) add(typ string, times []actor.HandlingTime, sum time.Duration) {
	if len(times) == 0 {
		return // nothing was measured
	}
	label, within := []string{"type", typ}, uint64(0)
	for _, x := range times {
		within += x.Messages
		most := "+Inf"
		if x.Within > 0 {
			most = strconv.FormatFloat(x.Within.Seconds(), 'g', -1, 64)
		}
		h.buckets = append(h.buckets, Sample{float64(within), []string{"type", typ, "le", most}})
	}
	h.sums, h.counts = append(h.sums, Sample{sum.Seconds(), label}), append(h.counts, Sample{float64(within), label})
}

func (m *metrics) histogram(name, help string, h histogram) {
	*m = append(*m,
		Metric{Name: name + "_bucket", Help: help, Counter: true, Histogram: true, Samples: h.buckets},
		Metric{Name: name + "_sum", Help: help, Counter: true, Histogram: true, Samples: h.sums},
		Metric{Name: name + "_count", Help: help, Counter: true, Histogram: true, Samples: h.counts})
}
