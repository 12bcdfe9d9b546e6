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

// Metric is one of the node's figures.
type Metric struct {
	// Name is the name at /metrics, without troupe_ in front of Troupe's own metrics.
	Name string
	// Help says what it is, in one sentence.
	Help string
	// Counter says that the figure only grows while the process lives. Otherwise it is
	// a gauge.
	Counter bool
	// Histogram says that the figure is a part of a histogram: its name ends with _bucket, _sum or
	// _count. Then it is a counter, too. The three follow each other in this order. Samples of
	// _bucket have the label le last, and those of a series end with +Inf. The series come in the
	// same order in all three.
	Histogram bool
	// Samples are the values. There may be none.
	Samples []Sample
}

// Sample is a value of a [Metric].
type Sample struct {
	// Value is in the unit that the metric's name ends with, or else a number.
	Value float64
	// Labels are names, each followed by its value.
	Labels []string
}

// normalized returns a metric that every collector accepts: its texts are UTF-8, and each series
// appears once. Counters with the same labels are added up; of gauges, the highest stays.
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

// seriesKey identifies a series. As for Prometheus, the order of labels and empty ones don't matter.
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

// validate returns an error if a metric of the program would make the page invalid.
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

// family returns the name without the suffix of a histogram's part.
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

// sampleValue is a sample without labels.
func sampleValue[N int | int64 | uint64](n N) Sample { return Sample{Value: float64(n)} }

func sampleFlag(b bool) Sample {
	if b {
		return sampleValue(1)
	}
	return sampleValue(0)
}

// histogram collects the series of a histogram, one for each type.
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
