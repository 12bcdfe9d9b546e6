// These benchmarks measure one popular entity on a PostgreSQL server of its own, which commits durably.
package popular_test

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/nodes"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// load notices other programs that disturb the benchmarks.
var load = compare.NewLoadMeter()

var (
	voting   = flag.Duration("voting", 10*time.Second, "how long the voters of BenchmarkViewers vote")
	serveURL = flag.String("serve", "", "internal: serve elections from this database")
	serveRow = flag.Int("row", 0, "internal: the index in crowds whose settings to serve with")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *serveURL != "" {
		serveElections(*serveURL, crowds[*serveRow])
		return
	}
	load.RunTests(m)
}

const (
	voters, electorate = 1000, 6000
	// memoryLimit is that of a service from "troupe new". The default HTTP limits follow from it.
	memoryLimit = "GOMEMLIMIT=576MiB"
)

// crowd is one row of BenchmarkViewers.
type crowd struct {
	name      string
	route     string // last segment of the path that the viewers read
	viewers   int    // including the stuck ones
	stuck     int    // viewers that request the whole state, and never read it
	perAppend int
	isSmall   bool          // whether the state has only the number of votes, and no ballots
	pause     time.Duration // how long each voter waits between two votes
	http      troupe.HTTPSettings
}

var crowds = []crowd{
	{name: "SharedView", route: "shared", viewers: 2000, stuck: 100, perAppend: 256},
	{name: "View", route: "private", viewers: 2000, stuck: 100, perAppend: 256},
	{name: "single-appends", route: "shared", viewers: 2000, stuck: 100, pause: 5 * time.Second},
	{name: "viewers=10000", route: "shared", viewers: 10_000, perAppend: 256, http: largePort},
	{name: "small-state", route: "shared", viewers: 10_000, isSmall: true, pause: 5 * time.Second, http: largePort},
}

var largePort = troupe.HTTPSettings{RequestsMax: 10_000, ConnectionsMax: 20_000}

// An election keeps the choice of each member of its electorate.
type (
	castBallot struct {
		actor.MessageOf[castBallot]
		actor.Returns[int]
		Voter int `json:"voter"`
	}
	ballotCast struct{ Voter int }
	election   struct {
		Ballots map[string]int
		Votes   int
	}
	elections struct {
		persistence.Effects[election, ballotCast]
		isSmall bool
	}
)

func (b elections) InitialState() election {
	if b.isSmall {
		return election{}
	}
	e := election{Ballots: map[string]int{}}
	for member := range electorate {
		e.Ballots[strconv.Itoa(member)] = 0
	}
	return e
}

func (b elections) Decide(e election, c castBallot) persistence.Effect[election, ballotCast] {
	return persistence.Reply(b.Persist(ballotCast{c.Voter}), c, e.Votes+1)
}

func (b elections) Evolve(e election, cast ballotCast) election {
	if !b.isSmall {
		e.Ballots[strconv.Itoa(cast.Voter)]++
	}
	e.Votes++
	return e
}

func (c crowd) setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[castBallot]("bench.CastBallot.v1"), troupe.Named[ballotCast]("bench.BallotCast.v1")))
	var cfg troupe.EntityConfig[election, castBallot]
	cfg.Persistence.CommandsPerAppend = c.perAppend
	all := troupe.Must(troupe.EventSourced(n, "election", elections{isSmall: c.isSmall}, cfg))
	reader := troupe.Must(troupe.NewReader[election, ballotCast](n, all))
	return httpapi.Serve(n, httpapi.Config{}, func(api *httpapi.API) {
		httpapi.Command[castBallot](api, "POST /elections/{id}/votes", all)
		httpapi.Live(api, "GET /elections/{id}/whole", reader)
		httpapi.Live(api, "GET /elections/{id}/shared", reader, httpapi.SharedView(func(e election) (int, error) { return e.Votes, nil }))
		httpapi.Live(api, "GET /elections/{id}/private", reader, httpapi.View(func(_ *http.Request, e election) (int, error) { return e.Votes, nil }))
		httpapi.Func(api, "GET /memory", func(context.Context, struct{}) (uint64, error) { return compare.MemoryAfterGC(2).Live, nil })
	})
}

// serveElections runs the node. It has a process of its own, so that the clients use neither its
// memory nor its file descriptors.
func serveElections(url string, c crowd) {
	settings := troupe.Settings{HTTP: c.http, Store: troupe.StoreSettings{URL: url}}
	n := troupe.Must(troupe.Start(context.Background(), "bench", troupe.Options{
		Settings: &settings, Drivers: []persistence.Driver{postgres.Driver{}},
		Args: []string{"-listen=127.0.0.1:0", "-http=127.0.0.1:0", "-management=none", "-log=warn"},
	}, c.setup))
	troupe.MustSucceed(n.System().Wait(n.Context(), n.Cluster().Up()))
	compare.Serve(fmt.Sprint(n.HTTPAddr(), " ", os.Getpid()))
}

// browsers holds the clients of one node.
type browsers struct {
	b      *testing.B
	addr   string
	client *http.Client
	events atomic.Int64
	shown  []*atomic.Int64 // number of votes that each reading viewer shows; -1 at first
}

// number sends a request whose response is a number.
func (all *browsers) number(method, path, body string) (int, error) {
	request := troupe.Must(http.NewRequestWithContext(all.b.Context(), method, "http://"+all.addr+path, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	response, err := all.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return 0, cmp.Or(err, fmt.Errorf("%s: %s", response.Status, text))
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// connect requests a stream on a new connection, which stays open until the benchmark ends.
func (all *browsers) connect(route string) net.Conn {
	conn, err := net.Dial("tcp", all.addr)
	require.NoError(all.b, err)
	all.b.Cleanup(func() { _ = conn.Close() })
	_, err = fmt.Fprintf(conn, "GET /elections/1/%s HTTP/1.1\r\nHost: bench\r\nAccept: text/event-stream\r\n\r\n", route)
	require.NoError(all.b, err)
	return conn
}

// watch adds a viewer that reads its events.
func (all *browsers) watch(route string) {
	conn, shown := all.connect(route), new(atomic.Int64)
	shown.Store(-1)
	all.shown = append(all.shown, shown)
	go func() {
		// An event is never split into chunks, so the lines of the chunked encoding can be ignored.
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			data, isData := strings.CutPrefix(lines.Text(), "data: ")
			if votes, err := strconv.ParseInt(data, 10, 64); isData && err == nil {
				shown.Store(votes)
				all.events.Add(1)
			}
		}
	}()
}

// await returns how long it takes until all reading viewers show the given number of votes.
func (all *browsers) await(votes int) time.Duration {
	began := time.Now()
	require.Eventually(all.b, func() bool {
		return !slices.ContainsFunc(all.shown, func(shown *atomic.Int64) bool { return shown.Load() < int64(votes) })
	}, time.Minute, 5*time.Millisecond, "a viewer hasn't received the state with %d votes", votes)
	return time.Since(began)
}

// vote lets all voters vote for the time -voting, and returns the sorted latencies. A vote that is
// refused fails the benchmark.
func (all *browsers) vote(pause time.Duration) (latencies []time.Duration) {
	var mu sync.Mutex
	var failures []error
	var finished sync.WaitGroup
	end := time.Now().Add(*voting)
	for voter := range voters {
		finished.Go(func() {
			time.Sleep(pause * time.Duration(voter) / voters)
			for began := time.Now(); began.Before(end); began = time.Now() {
				_, err := all.number("POST", "/elections/1/votes", fmt.Sprintf(`{"voter":%d}`, voter))
				mu.Lock()
				latencies = append(latencies, time.Since(began))
				if err != nil {
					failures = append(failures, err)
				}
				mu.Unlock()
				time.Sleep(min(pause, time.Until(end)))
			}
		})
	}
	finished.Wait()
	if len(failures) > 0 {
		all.b.Fatalf("%d of %d votes have failed, the first with: %v", len(failures), len(latencies), failures[0])
	}
	slices.Sort(latencies)
	return latencies
}

// BenchmarkViewers lets 1,000 voters vote over HTTP in an election, while viewers watch it. It
// measures for the time -voting, and ignores b.N.
func BenchmarkViewers(b *testing.B) {
	for row, c := range crowds {
		b.Run(c.name, func(b *testing.B) {
			where, stop, err := compare.Start([]string{memoryLimit}, "-serve", nodes.Postgres(b), "-row", strconv.Itoa(row))
			require.NoError(b, err)
			defer stop()
			defer load.WatchBenchmark(b)()
			all := &browsers{b: b, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: voters}}}
			defer all.client.CloseIdleConnections()
			var pid int
			_, err = fmt.Sscan(where, &all.addr, &pid)
			require.NoError(b, err)
			c.measure(b, all, pid)
		})
	}
}

func (c crowd) measure(b *testing.B, all *browsers, pid int) {
	bytesBefore := troupe.Must(all.number("GET", "/memory", ""))
	for range c.stuck {
		all.connect("whole")
	}
	for range c.viewers - c.stuck {
		all.watch(c.route)
	}
	all.await(0)
	bytes := troupe.Must(all.number("GET", "/memory", "")) - bytesBefore

	began, events, usage := time.Now(), all.events.Load(), troupe.Must(compare.UsageOf(pid))
	latencies := all.vote(c.pause)
	seconds := time.Since(began).Seconds()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(troupe.Must(compare.UsageOf(pid)).Since(usage).All.Seconds()/seconds, "node-cores")
	b.ReportMetric(float64(all.events.Load()-events)/seconds, "events/s")
	b.ReportMetric(all.await(len(latencies)).Seconds()*1000, "ms-last-state")
	b.ReportMetric(float64(len(latencies))/seconds, "votes/s")
	b.ReportMetric(latencies[len(latencies)*99/100].Seconds()*1000, "ms-p99")
	b.ReportMetric(float64(bytes)/float64(c.viewers), "B/viewer")
	b.ReportMetric(peakMegabytes(b, pid), "MB-peak")
}

// peakMegabytes returns the highest resident memory that a process has had. It requires Linux.
func peakMegabytes(b *testing.B, pid int) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(b, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kibibytes float64
	_, err = fmt.Sscan(rest, &kibibytes)
	require.NoError(b, err)
	return kibibytes * 1024 / 1e6
}
