package prometheustest

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// onNode runs f, in virtual time, with a node that has formed a cluster.
func onNode(t *testing.T, f func(t *testing.T, cl *cluster.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		registry := codec.NewRegistry()
		require.NoError(t, codec.Register[work](registry, "test.Work"))
		sys, err := actor.NewSystem("shop", actor.Config{Logger: zerolog.Nop(), Registry: registry})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		cl, err := cluster.Open(sys, cluster.Config{Listen: "a:1", Remote: remote.Config{Transport: memnet.New().Node("a:1")}})
		require.NoError(t, err)
		<-cl.Up().Done()
		f(t, cl)
	})
}

// scrape parses the node's page of metrics as a Prometheus server does with the option
// convert_classic_histograms_to_nhcb. It returns the histograms by series, such as
// shop_seconds{route="pay"}, and fails the test if a series arrives more than once.
func scrape(t *testing.T, cl *cluster.Cluster, cfg management.Config) map[string]*histogram.FloatHistogram {
	t.Helper()
	handler, err := management.Handler(cl, cfg)
	require.NoError(t, err)
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	parser, err := textparse.New(w.Body.Bytes(), w.Header().Get("Content-Type"), nil, textparse.ParserOptions{ConvertClassicHistogramsToNHCB: true})
	require.NoError(t, err)

	histograms, seen := map[string]*histogram.FloatHistogram{}, map[string]bool{}
	for {
		entry, err := parser.Next()
		if errors.Is(err, io.EOF) {
			return histograms
		}
		require.NoError(t, err)
		if entry != textparse.EntrySeries && entry != textparse.EntryHistogram {
			continue
		}
		var all labels.Labels
		parser.Labels(&all)
		series := all.Get("__name__") + labels.NewBuilder(all).Del("__name__").Labels().String()
		require.False(t, seen[series], "Prometheus reads %s more than once", series)
		seen[series] = true
		if entry == textparse.EntryHistogram {
			_, _, whole, fractional := parser.Histogram()
			if whole != nil {
				fractional = whole.ToFloat(nil)
			}
			require.NoError(t, fractional.Validate(), series)
			histograms[series] = fractional
		}
	}
}

// bucketsOf returns the number of observations in each bucket of h, including the last one, which
// has no upper bound.
func bucketsOf(h *histogram.FloatHistogram) []float64 {
	counts := make([]float64, len(h.CustomValues)+1)
	for buckets := h.PositiveBucketIterator(); buckets.Next(); {
		counts[buckets.At().Index] = buckets.At().Count
	}
	return counts
}

type work struct {
	actor.MessageOf[work]
	actor.Returns[bool]
}

// worker is an entity that needs a fixed time for each message.
type worker struct{ takes time.Duration }

func (w worker) Receive(ctx *actor.Context, m work) {
	time.Sleep(w.takes)
	actor.Reply(ctx, m, true)
}

func TestPrometheusReadsEachOfTroupesHistogramsOnce(t *testing.T) {
	onNode(t, func(t *testing.T, cl *cluster.Cluster) {
		const asks = 5
		types := map[string]time.Duration{"cart": 3 * time.Millisecond, "trip": 30 * time.Millisecond}
		for name, takes := range types {
			region, err := sharding.Start(cl, sharding.Config[work]{Name: name, New: func(*sharding.Entity) actor.Receiver[work] { return worker{takes} }})
			require.NoError(t, err)
			for range asks {
				time.Sleep(time.Second) // at most one ask in a millisecond is measured
				_, err := actor.Call(t.Context(), region.Ref("ada"), work{})
				require.NoError(t, err)
			}
		}
		read := scrape(t, cl, management.Config{})
		for name, takes := range types {
			series := `troupe_shard_ask_seconds{type="` + name + `"}`
			require.Contains(t, read, series)
			require.EqualValues(t, asks, read[series].Count, series)
			require.InDelta(t, asks*takes.Seconds(), read[series].Sum, 1e-6, series)
			require.Contains(t, bucketsOf(read[series]), float64(asks), "all asks of %s take the same time", name)
			require.Zero(t, bucketsOf(read[series])[len(read[series].CustomValues)], series)
		}
	})
}

func TestPrometheusReadsAProgramsHistogramsInAnyOrder(t *testing.T) {
	sample := func(value float64, labels ...string) management.Sample {
		return management.Sample{Value: value, Labels: labels}
	}
	metrics := []management.Metric{
		{Name: "shop_seconds_bucket", Histogram: true, Samples: []management.Sample{
			sample(1, "route", "pay", "zone", "eu", "le", "2"),
			sample(3, "le", "10", "route", "pay", "zone", "eu"),
			sample(6, "zone", "eu", "le", "+Inf", "route", "pay"),
			sample(4, "route", "list", "le", "2"),
			sample(4, "route", "list", "zone", "", "le", "10"), // an empty label is the same as none
			sample(5, "route", "list", "le", "+Inf"),
		}},
		{Name: "shop_seconds_sum", Histogram: true, Samples: []management.Sample{sample(70.5, "zone", "eu", "route", "pay"), sample(15, "route", "list")}},
		{Name: "shop_seconds_count", Histogram: true, Samples: []management.Sample{sample(6, "route", "pay", "zone", "eu"), sample(5, "route", "list")}},
		{Name: "shop_orders_total", Counter: true, Samples: []management.Sample{sample(11)}},
	}
	onNode(t, func(t *testing.T, cl *cluster.Cluster) {
		random := rand.New(rand.NewPCG(1, 2))
		for range 50 {
			read := scrape(t, cl, management.Config{Metrics: func() []management.Metric { return metrics }})
			for series, want := range map[string]struct {
				buckets    []float64
				sum, count float64
			}{
				`shop_seconds{route="pay", zone="eu"}`: {[]float64{1, 2, 3}, 70.5, 6},
				`shop_seconds{route="list"}`:           {[]float64{4, 0, 1}, 15, 5},
			} {
				require.Contains(t, read, series)
				require.Equal(t, []float64{2, 10}, read[series].CustomValues, series)
				require.Equal(t, want.buckets, bucketsOf(read[series]), series)
				require.Equal(t, want.sum, read[series].Sum, series)
				require.Equal(t, want.count, read[series].Count, series)
			}
			shuffle(random, metrics)
			for _, m := range metrics {
				shuffle(random, m.Samples)
			}
		}
	})
}

func shuffle[T any](random *rand.Rand, all []T) {
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
}
