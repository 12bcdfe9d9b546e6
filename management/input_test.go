package management_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// send makes a request with a body.
func (n *node) send(method, path, kind, body string) *httptest.ResponseRecorder {
	return n.answer(method, path, func(r *http.Request) {
		r.Header.Set("Content-Type", kind)
		r.Body = io.NopCloser(strings.NewReader(body))
	})
}

func TestAMessageArrivesAsWrittenOrIsRefused(t *testing.T) {
	const form, object, parts = "application/x-www-form-urlencoded", "application/json", "multipart/form-data; boundary=b"
	const typePart = "--b\r\nContent-Disposition: form-data; name=\"type\"\r\n\r\ntest.Sold\r\n"
	const messagePart = "--b\r\nContent-Disposition: form-data; name=\"message\"; filename=\"m.json\"\r\n\r\n{\"Pens\":5}\r\n"
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		var got atomic.Int64
		for _, n := range nodes {
			_, err := n.sys.Spawn("till", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) { got.Store(int64(ctx.Message().(sold).Pens)); ctx.Reply(1) })
			})
			require.NoError(t, err)
		}
		for _, c := range []struct {
			query, kind, body string
			status            int
		}{
			{"", form, "type=test.Sold&message={\"Pens\":5}\n", 200},
			{"", object + "; charset=utf-8", `{"type":"test.Sold","message":{"Pens":5}}`, 200},
			{"", object, `{"type":"test.Sold","message":"{\"Pens\":5}"}`, 200},
			{"", form, `{"type":"test.Sold","message":{"Pens":5}}`, 200},
			{"type=test.Sold", object, "\ufeff" + `{"Pens":5}`, 200},
			{"type=test.Sold", object, `{"message":{"Pens":5}}`, 200},
			{"", parts, typePart + messagePart + "--b--\r\n", 200},
			{"", parts, typePart + messagePart[:20], 400},
			{"", parts, typePart + messagePart, 400},
			{"", form, `type=test.Sold&message={"Pens":5}%`, 400},
			{"", form, `type=test.Sold&message={"Pens":5};`, 400},
			{"type=test.Sold&message=%zz", form, "", 400},
			{"", form, `type=test.Sold&mesage={"Pens":5}`, 400},
			{"", form, `type=test.Sold&message=`, 400},
			{"", form, `type=test.Sold&message=null`, 400},
			{"", form, `type=test.Sold&message={"Pens":5}{}`, 400},
			{"message={}", form, `type=test.Sold&message={"Pens":5}`, 400},
			{"", object, `{"type":"test.Sold","Pens":5}`, 400},
			{"", object, `{"type":"test.Sold","message":{"Pens":5}`, 400},
			{"", object, `null`, 400},
			{"type=test.Sold", "text/plain", `{"Pens":5}`, 415},
			{"type=test.Sold", form, `message={"Pens":5}` + strings.Repeat("+", 70_000), 413},
		} {
			for _, node := range []string{"", "node=b:1&"} {
				got.Store(-1)
				w := nodes[0].send("PUT", "/api/v1/asks/user/till?"+node+c.query, c.kind, c.body)
				require.Equal(t, c.status, w.Code, "%s%s %.80s: %s", node, c.query, c.body, w.Body)
				require.Equal(t, map[bool]int64{true: 5, false: -1}[c.status == 200], got.Load())
			}
		}
		w := nodes[0].send("PUT", "/loglevel/troupe", object, `{"level":"DEBUG","logger":"/user/till","node":"b:1"}`)
		require.Equal(t, "DEBUG", w.Body.String())
		require.Equal(t, zerolog.DebugLevel, nodes[1].sys.LogLevel("/user/till"))
		require.Equal(t, 400, nodes[0].send("POST", "/cluster/members?node=b:1", form, "address=c:1").Code, "the wrong node would join")
		nodes[0].refuses(400, "percent-encode", "/api/v1/actors?under=100%")
	})
}

func TestEventsAreThoseOfAkkaManagement(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		time.Sleep(2 * time.Second)
		time.AfterFunc(time.Second, func() { _ = nodes[1].sys.Stop(context.Background()) })
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		text := nodes[0].answer("GET", "/cluster/domain-events?type=MemberUp&type=LeaderChanged&type=MemberRemoved", func(r *http.Request) { *r = *r.WithContext(ctx) }).Body.String()
		require.Equal(t, 2, strings.Count(text, "event: MemberUp\n"), "the current members come first")
		require.Contains(t, text, fmt.Sprintf(`"uniqueAddress":{"address":"troupe://shop@b:1","longUid":%d},"dataCenter":"default"`, nodes[1].cl.Self().UID))
		require.Regexp(t, `"type":"LeaderChanged".*,"address":"troupe://shop@a:1"}`, text)
		require.Regexp(t, `"type":"MemberRemoved".*"previousStatus":"(Exiting|Leaving)"`, text)
	})
}

func TestThePageOfMetricsStaysValid(t *testing.T) {
	one := func(labels ...string) []management.Sample { return []management.Sample{{Value: 1, Labels: labels}} }
	var broken atomic.Bool
	cfg := management.Config{Metrics: func() []management.Metric {
		if broken.Load() {
			runtime.Goexit()
		}
		return []management.Metric{
			{Name: "shop_orders_total", Help: "Orders.\nAll.", Counter: true, Samples: slices.Concat(one("a", "1", "b", "2"), one("b", "2", "a", "1"))},
			{Name: "shop_orders_total", Samples: one()},
			{Name: "shop orders", Samples: one()},
			{Name: "troupe_actors", Samples: one()},
			{Name: "shop_odd", Samples: one("a")},
			{Name: "shop_seconds_bucket", Histogram: true, Samples: one("le", "+Inf")},
			{Name: "shop_seconds_sum", Histogram: true, Samples: one()},
			{Name: "shop_seconds_count", Histogram: true, Samples: one()},
		}
	}}
	inClusterWith(t, cfg, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		for _, name := range []string{"M\xfcller", "M\xf6ller", "twice", "twice"} {
			_, err := actor.SpawnTyped(n.sys, "", func() actor.Receiver[projection.Command] {
				return projection.New(projection.Config{
					Name: name, Journal: persistence.NewMemory(),
					Target: projection.AtLeastOnce(&projection.Memory{}, func(context.Context, []projection.Event) error { return nil }),
				})
			})
			require.NoError(t, err)
		}
		synctest.Wait()
		page := n.answer("GET", "/metrics", nil).Body.String()
		require.True(t, utf8.ValidString(page))
		require.Contains(t, page, `troupe_projection_failing{projection="M\\xfcller"} 0`)
		seen := map[string]bool{}
		for line := range strings.Lines(page) {
			series := line[:strings.LastIndexByte(line, ' ')]
			require.False(t, seen[series], series)
			seen[series] = true
		}
		_, own, _ := strings.Cut(page, "# HELP shop_")
		require.Equal(t, `orders_total Orders.\nAll.
# TYPE shop_orders_total counter
shop_orders_total{a="1",b="2"} 2
# HELP shop_seconds `+`
# TYPE shop_seconds histogram
shop_seconds_bucket{le="+Inf"} 1
shop_seconds_sum 1
shop_seconds_count 1
`, own)
		broken.Store(true)
		require.Contains(t, n.answer("GET", "/metrics", nil).Body.String(), "troupe_actors ")
	})
}

// The module management/internal/prometheustest checks the same with the parser of Prometheus.
func TestEachSeriesOfAHistogramIsWrittenWhole(t *testing.T) {
	part := func(name string, samples ...management.Sample) management.Metric {
		return management.Metric{Name: name, Histogram: true, Samples: samples}
	}
	sample := func(value float64, labels ...string) management.Sample {
		return management.Sample{Value: value, Labels: labels}
	}
	cfg := management.Config{Metrics: func() []management.Metric {
		return []management.Metric{
			part("shop_seconds_count", sample(3, "route", "pay"), sample(1, "route", "list"), sample(1, "route", "list")),
			{Name: "shop_open", Help: "Open.", Samples: []management.Sample{sample(1)}},
			{Name: "shop_seconds_sum", Help: "Time.", Histogram: true, Samples: []management.Sample{sample(20, "route", "list"), sample(30, "route", "pay")}},
			part("shop_seconds_bucket",
				sample(2, "le", "+Inf", "route", "list"), sample(3, "route", "pay", "le", "+Inf"),
				sample(2, "route", "pay", "le", "10"), sample(1, "route", "pay", "le", "2")),
			// Each of the other histograms has an invalid part, so it is left out completely.
			part("shop_bytes_sum", sample(1)), part("shop_bytes_bucket", sample(1, "le", "many")),
			part("shop_items_bucket", sample(1)), part("shop_items_count", sample(1)),
			part("shop_rows_bucket", sample(1, "le", "+Inf")), part("shop_rows_sum", sample(1, "le", "+Inf")),
		}
	}}
	inClusterWith(t, cfg, func(t *testing.T, nodes []*node) {
		_, own, _ := strings.Cut(nodes[0].answer("GET", "/metrics", nil).Body.String(), "# HELP shop_")
		require.Equal(t, `seconds Time.
# TYPE shop_seconds histogram
shop_seconds_bucket{route="pay",le="2"} 1
shop_seconds_bucket{route="pay",le="10"} 2
shop_seconds_bucket{route="pay",le="+Inf"} 3
shop_seconds_sum{route="pay"} 30
shop_seconds_count{route="pay"} 3
shop_seconds_bucket{route="list",le="+Inf"} 2
shop_seconds_sum{route="list"} 20
shop_seconds_count{route="list"} 2
# HELP shop_open Open.
# TYPE shop_open gauge
shop_open 1
`, own)
	})
}
