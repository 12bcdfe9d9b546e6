package management

import (
	"fmt"
	"math"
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
	// Histogram indicates that the metric is one of the three parts of a histogram, whose names end
	// in _bucket, _sum and _count. Each part is also a counter. A _bucket sample has its upper bound
	// in the label "le", and each series needs a bucket with the bound +Inf.
	//
	// [Config.Metrics] may return parts, samples and labels in any order. In the result of [Metrics],
	// the parts are consecutive and in the order above, and all three list their series in the same
	// order. There, "le" is the last label, and the buckets of each series ascend.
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
		case m.Counter || m.Histogram:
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
		if err := m.validateBound(s); err != nil {
			return err
		}
	}
	return nil
}

// validateBound returns an error if m is a part of a histogram, and the label "le" of its sample s
// is wrong for that part.
func (m Metric) validateBound(s Sample) error {
	if !m.Histogram {
		return nil
	}
	rest, text := cutBound(s.Labels)
	bound, err := strconv.ParseFloat(text, 64)
	switch isBucket := strings.HasSuffix(m.Name, bucketSuffix); {
	case isBucket && (err != nil || math.IsNaN(bound)):
		return fmt.Errorf("metric %.80q: each bucket needs the label le, with a number or +Inf", m.Name)
	case !isBucket && len(rest) < len(s.Labels):
		return fmt.Errorf("metric %.80q: only the buckets of a histogram may have the label le", m.Name)
	}
	return nil
}

// cutBound returns labels without the label "le", and the value of that label, which is empty if
// there is none.
func cutBound(labels []string) (rest []string, bound string) {
	for i := 0; i+1 < len(labels); i += 2 {
		if labels[i] == boundLabel {
			return slices.Concat(labels[:i], labels[i+2:]), labels[i+1]
		}
	}
	return labels, ""
}

const metricPrefix = "troupe_"

// The suffixes of the names of a histogram's parts, and the label with the upper bound of a bucket.
const (
	bucketSuffix, sumSuffix, countSuffix = "_bucket", "_sum", "_count"
	boundLabel                           = "le"
)

// family returns the name of m's metric family: m.Name, without the suffix _bucket, _sum or _count
// if m is part of a histogram.
func (m Metric) family() string {
	for _, suffix := range []string{bucketSuffix, sumSuffix, countSuffix} {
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
		h.buckets = append(h.buckets, Sample{float64(within), []string{"type", typ, boundLabel, most}})
	}
	h.sums, h.counts = append(h.sums, Sample{sum.Seconds(), label}), append(h.counts, Sample{float64(within), label})
}

func (m *metrics) histogram(name, help string, h histogram) {
	*m = append(*m,
		Metric{Name: name + bucketSuffix, Help: help, Counter: true, Histogram: true, Samples: h.buckets},
		Metric{Name: name + sumSuffix, Help: help, Counter: true, Histogram: true, Samples: h.sums},
		Metric{Name: name + countSuffix, Help: help, Counter: true, Histogram: true, Samples: h.counts})
}
