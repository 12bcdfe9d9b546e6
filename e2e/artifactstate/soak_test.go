package artifactstate_test

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/examples/artifactstate/loadgen"
)

var soak = flag.Duration("soak", 0, "how long TestNothingGrows observes the service; 0: not at all")

const (
	soakToken = "a token of the soak test"
	// maxGrowth is how much a process may grow in ten minutes, as a share of its size.
	maxGrowth = 0.01
	// judgedFrom is the shortest run in which the test checks growth. In a shorter run, garbage
	// collections alone look like a trend.
	judgedFrom = 10 * time.Minute
)

// TestNothingGrows runs the service under constant load with typical monitoring: a scrape of every node
// each second, traces, and a dashboard. The live heap and the number of goroutines must not grow. `make
// soak` runs it.
func TestNothingGrows(t *testing.T) {
	if *soak == 0 {
		t.Skip("it takes -soak, of 20m or so")
	}
	var spans atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		spans.Add(n)
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0.1")
	t.Setenv(tokenVariable, soakToken)

	f := &five{places: newPlaces(t)}
	boards := newPlaces(t).listen
	for i := range f.nodes {
		f.start(t, i, "-dashboard", boards[i])
	}
	for i := range f.http {
		f.awaitUp(t, i, f.listen...)
	}
	ctx, end := context.WithTimeout(t.Context(), *soak)
	defer end()
	var busy sync.WaitGroup
	busy.Go(func() { watchBoard(ctx, t, boards[3]) })
	generator, err := loadgen.New(loadgen.Config{Targets: f.targets(), Users: 500, Ramp: -1, Rate: 300, Duration: *soak})
	require.NoError(t, err)
	defer generator.Close()
	busy.Go(func() {
		result := generator.Run(ctx)
		var text strings.Builder
		_ = result.WriteText(&text)
		t.Logf("under load:\n%s", &text)
	})

	// After a fifth of the time, all entities have started and all buffers have reached their final size.
	warm := time.Now().Add(*soak / 5)
	middle := warm.Add(*soak * 2 / 5)
	live, routines := make([]steady, len(boards)), make([]steady, len(boards))
	for tick := time.NewTicker(time.Second); ctx.Err() == nil; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			tick.Stop()
			continue
		}
		for i, board := range boards {
			got, err := scrape(ctx, board)
			if err != nil || time.Now().Before(warm) {
				continue
			}
			half, at := 0, time.Since(warm).Minutes()/10
			if time.Now().After(middle) {
				half = 1
			}
			live[i][half].add(at, got["troupe_go_heap_live_bytes"]/1e6)
			routines[i][half].add(at, got["troupe_go_goroutines"])
		}
	}
	busy.Wait()
	require.Positive(t, spans.Load(), "no spans arrived")
	for i, p := range f.nodes {
		t.Logf("%-10s live heap in MB: %s; goroutines: %s", p.Name(), live[i], routines[i])
		require.Greater(t, min(live[i][0].n, live[i][1].n), soak.Seconds()/8, "%s was hardly ever scraped", p.Name())
		if *soak < judgedFrom {
			continue
		}
		assert.LessOrEqual(t, live[i].growth(), maxGrowth, "the live heap of %s grows", p.Name())
		assert.LessOrEqual(t, routines[i].growth(), maxGrowth, "the goroutines of %s grow", p.Name())
	}
	if *soak < judgedFrom {
		t.Logf("everything works, but only runs of at least %v tell whether something grows", judgedFrom)
	}
}

// watchBoard sends the requests that an open dashboard would send, and follows its event stream.
func watchBoard(ctx context.Context, t *testing.T, board string) {
	go func() {
		if resp, err := get(ctx, board, "/cluster/domain-events"); err == nil {
			_, _ = io.Copy(io.Discard, resp.Body)
			_ = resp.Body.Close()
		}
	}()
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		for _, path := range []string{"/api/v1/nodes", "/api/v1/shards/artifactstate", "/api/v1/actors?sort=waiting&limit=50", "/api/v1/associations"} {
			if resp, err := get(ctx, board, path); err == nil {
				_, _ = io.Copy(io.Discard, resp.Body)
				_ = resp.Body.Close()
				assert.Equal(t, http.StatusOK, resp.StatusCode, path)
			}
		}
	}
}

func get(ctx context.Context, board, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+board+path, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+soakToken)
	return http.DefaultClient.Do(r)
}

// scrape returns those of a node's metrics that have no labels.
func scrape(ctx context.Context, board string) (map[string]float64, error) {
	resp, err := get(ctx, board, "/metrics")
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("metrics of %s: %s", board, resp.Status)
	}
	values := map[string]float64{}
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		var name string
		var value float64
		if n, _ := fmt.Sscan(lines.Text(), &name, &value); n == 2 && !strings.HasPrefix(name, "#") {
			values[name] = value
		}
	}
	return values, lines.Err()
}

// steady holds the trends of the first and the second half of a run. A process that leaks grows in both
// halves, while a one-time rise in work shows in only one.
type steady [2]trend

func (s steady) growth() float64 { return min(s[0].growth(), s[1].growth()) }

func (s steady) String() string { return fmt.Sprintf("%v, then %v", s[0], s[1]) }

// trend fits a line through points by least squares.
type trend struct{ n, x, y, xx, xy, yy float64 }

func (l *trend) add(x, y float64) {
	l.n, l.x, l.y, l.xx, l.xy, l.yy = l.n+1, l.x+x, l.y+y, l.xx+x*x, l.xy+x*y, l.yy+y*y
}

// slope returns the slope of the line and its standard error.
func (l *trend) slope() (slope, doubt float64) {
	xx, xy, yy := l.xx-l.x*l.x/l.n, l.xy-l.x*l.y/l.n, l.yy-l.y*l.y/l.n
	slope = xy / xx
	return slope, math.Sqrt(max(0, yy-slope*xy) / (l.n - 2) / xx)
}

// growth returns the slope as a fraction of the mean. It subtracts two standard errors, so that a heap
// that merely fluctuates doesn't count as growing.
func (l *trend) growth() float64 {
	slope, doubt := l.slope()
	return (slope - 2*doubt) * l.n / l.y
}

func (l trend) String() string {
	slope, doubt := l.slope()
	return fmt.Sprintf("%.3g (%+.1f %% ± %.1f %% in ten minutes)", l.y/l.n, 100*slope*l.n/l.y, 200*doubt*l.n/l.y)
}

func TestTrendDistinguishesSteadyGrowthFromNoise(t *testing.T) {
	var flat, rising trend
	for i := range 1000 {
		x, noise := float64(i)/500, 10*float64(i%7-3)
		flat.add(x, 1000+noise)
		rising.add(x, 1000+30*x+noise)
	}
	require.LessOrEqual(t, flat.growth(), maxGrowth)
	require.Greater(t, rising.growth(), maxGrowth)
}
