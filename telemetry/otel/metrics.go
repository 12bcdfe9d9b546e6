package oteltroupe

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management"
)

// Metrics returns an OpenTelemetry producer for the metrics that package management serves at
// /metrics. Pass it to the reader of a meter provider, with metric.WithProducer. The producer does
// no work until the reader collects, and needs no shutdown of its own. If a process has several
// nodes, each needs its own provider.
//
// Counters and histograms are cumulative, even if the exporter prefers deltas. OpenTelemetry's
// views don't apply to these metrics.
func Metrics(cl *cluster.Cluster) metric.Producer {
	return &producer{cl: cl, began: cl.System().Clock().Now()}
}

type producer struct {
	cl    *cluster.Cluster
	began time.Time
}

func (p *producer) Produce(context.Context) ([]metricdata.ScopeMetrics, error) {
	out := metricdata.ScopeMetrics{Scope: instrumentation.Scope{Name: scope}}
	all, now := management.Metrics(p.cl), p.cl.System().Clock().Now()
	for i, m := range all {
		if len(m.Samples) == 0 {
			continue
		}
		name, isBuckets := strings.CutSuffix(m.Name, "_bucket")
		var data metricdata.Aggregation
		switch {
		case m.Histogram && isBuckets:
			data = p.histogram(m.Samples, all[i+1].Samples, now)
		case m.Histogram:
			continue // the sum and the count were exported with the buckets
		case m.Counter:
			name = strings.TrimSuffix(m.Name, "_total") // Prometheus exporters add the suffix again
			data = metricdata.Sum[float64]{DataPoints: p.points(m.Samples, now), Temporality: metricdata.CumulativeTemporality, IsMonotonic: true}
		default:
			data = metricdata.Gauge[float64]{DataPoints: p.points(m.Samples, now)}
		}
		out.Metrics = append(out.Metrics, metricdata.Metrics{Name: "troupe." + name, Description: m.Help, Unit: unit(name), Data: data})
	}
	return []metricdata.ScopeMetrics{out}, nil
}

func (p *producer) points(samples []management.Sample, now time.Time) (all []metricdata.DataPoint[float64]) {
	for _, s := range samples {
		all = append(all, metricdata.DataPoint[float64]{Attributes: attributes(s.Labels), StartTime: p.began, Time: now, Value: s.Value})
	}
	return all
}

// histogram converts the samples of a Prometheus-style histogram to OpenTelemetry's form. buckets
// holds consecutive series that each end with the +Inf bucket. sums holds one sample for each
// series, in the same order.
func (p *producer) histogram(buckets, sums []management.Sample, now time.Time) metricdata.Histogram[float64] {
	all := metricdata.Histogram[float64]{Temporality: metricdata.CumulativeTemporality}
	var point metricdata.HistogramDataPoint[float64]
	for _, b := range buckets {
		// The buckets of package management are cumulative, and OpenTelemetry's are not.
		within := uint64(b.Value)
		point.BucketCounts = append(point.BucketCounts, within-point.Count)
		point.Count = within
		// package management always writes a valid number.
		bound, _ := strconv.ParseFloat(b.Labels[len(b.Labels)-1], 64)
		if !math.IsInf(bound, 1) {
			point.Bounds = append(point.Bounds, bound)
			continue
		}
		sum := sums[len(all.DataPoints)]
		point.Attributes, point.Sum, point.StartTime, point.Time = attributes(sum.Labels), sum.Value, p.began, now
		all.DataPoints = append(all.DataPoints, point)
		point = metricdata.HistogramDataPoint[float64]{}
	}
	return all
}

// unit returns the unit in a metric's name, as OpenTelemetry writes it.
func unit(name string) string {
	switch {
	case strings.Contains(name, "_bytes"):
		return "By"
	case strings.HasSuffix(name, "_seconds"):
		return "s"
	}
	return ""
}

func attributes(labels []string) attribute.Set {
	var all []attribute.KeyValue
	for i := 0; i+1 < len(labels); i += 2 {
		all = append(all, attribute.String(labels[i], labels[i+1]))
	}
	return attribute.NewSet(all...)
}
