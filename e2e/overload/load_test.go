package overload_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

// memoryLimit is GOMEMLIMIT of each node.
const memoryLimit = 96 << 20

var roles = []string{"a", "b", "c"}

// drill is a running cluster, and what its clients have seen.
type drill struct {
	form
	t       *testing.T
	cluster *multinode.Cluster
	client  http.Client
	turn    atomic.Uint64

	mu              sync.Mutex
	done, uncertain map[string]int // writes, by path
	alarms          []string       // failed probes and unreachable members
	peak            int            // bytes of the largest process
}

func start(t *testing.T, f form) *drill {
	d := &drill{form: f, t: t, cluster: multinode.New(t, multinode.Config{Roles: roles}), done: map[string]int{}, uncertain: map[string]int{}}
	d.client = http.Client{Timeout: f.timeout + 10*time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	t.Cleanup(d.client.CloseIdleConnections)
	for _, role := range roles {
		d.cluster.Start(role, multinode.Program{Env: []string{
			"GOMAXPROCS=1", fmt.Sprint("GOMEMLIMIT=", memoryLimit), "TROUPE_SYSTEM_ASK_TIMEOUT=" + f.timeout.String(),
		}})
	}
	for _, role := range roles {
		require.Eventually(t, func() bool {
			_, metrics := d.manage(role, "/metrics")
			status, _ := d.manage(role, "/ready")
			return status == http.StatusOK && strings.Contains(metrics, `troupe_cluster_members{status="Up"} 3`)
		}, time.Minute, 100*time.Millisecond)
	}
	for id := range shards { // places the shards in turn
		require.Eventually(t, func() bool {
			return d.call("GET", fmt.Sprint("/add/", id)).answered && d.call("POST", fmt.Sprint("/compute/", id)).answered
		}, time.Minute, time.Millisecond)
	}
	return d
}

func (d *drill) manage(role, path string) (status int, body string) {
	status, _, body = d.fetch("GET", "http://"+d.cluster.Port(role, "management")+path)
	return status, body
}

// fetch returns the status 0 if there is no response.
func (d *drill) fetch(method, url string) (status int, header http.Header, body string) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, nil, err.Error()
	}
	response, err := d.client.Do(request)
	if err != nil {
		return 0, nil, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the status is known
	return response.StatusCode, response.Header, string(text)
}

// result is the outcome of a request.
type result struct {
	ended             time.Time
	took, retryAfter  time.Duration
	answered, notDone bool
	body              string
}

// call sends a request to the next node.
func (d *drill) call(method, path string) result { return d.callOneOf(roles, method, path) }

// callOneOf sends a request to the next of some nodes.
func (d *drill) callOneOf(nodes []string, method, path string) result {
	began := time.Now()
	status, header, body := d.fetch(method, "http://"+d.cluster.Port(nodes[d.turn.Add(1)%uint64(len(nodes))], "http")+path)
	seconds, _ := strconv.Atoi(header.Get("Retry-After")) // 0 without the header
	r := result{ended: time.Now(), took: time.Since(began), retryAfter: time.Duration(seconds) * time.Second, body: body}
	r.answered, r.notDone = status == http.StatusOK, header.Get("Troupe-Outcome") == "not-done"
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case method != "POST" || r.notDone:
	case r.answered:
		d.done[path]++
	default:
		d.uncertain[path]++
	}
	return r
}

// load is requests at random times, which don't wait for each other.
type load struct {
	route     string
	first, n  int     // ids
	perSecond float64 // requests
	retries   bool    // a client repeats a request once, after Retry-After
	onePort   bool    // all requests go to the first node
	numbered  bool    // each path ends with a number of its own
}

// offer sends a load for a time, and returns when all requests have ended.
func (d *drill) offer(l load, duration time.Duration) []result {
	var mu sync.Mutex
	var results []result
	var open sync.WaitGroup
	nodes := roles
	if l.onePort {
		nodes = roles[:1]
	}
	random, began := rand.New(rand.NewPCG(uint64(l.first), uint64(l.perSecond))), time.Now()
	for at := time.Duration(0); at < duration; at += time.Duration(random.ExpFloat64() / l.perSecond * float64(time.Second)) {
		time.Sleep(time.Until(began.Add(at)))
		path := fmt.Sprint(l.route, l.first+random.IntN(l.n))
		if l.numbered {
			path = fmt.Sprint(path, "/", int64(at))
		}
		open.Go(func() {
			r := d.callOneOf(nodes, "POST", path)
			if l.retries && r.retryAfter > 0 {
				time.Sleep(r.retryAfter)
				first := r.took + r.retryAfter
				r = d.callOneOf(nodes, "POST", path)
				r.took += first
			}
			mu.Lock()
			defer mu.Unlock()
			results = append(results, r)
		})
	}
	open.Wait()
	return results
}

var (
	unreachable = regexp.MustCompile(`(?m)^troupe_cluster_unreachable [1-9]`)
	resident    = regexp.MustCompile(`VmRSS:\s*(\d+) kB`) // with the executable, which GOMEMLIMIT doesn't cover
)

// watch probes each node twice a second until stop is called, which returns the alarms and the peak of the memory.
func (d *drill) watch() (stop func() (alarms []string, peak int)) {
	var watchers sync.WaitGroup
	var stopped atomic.Bool
	for _, role := range roles {
		pid := d.cluster.Process(role).PID()
		watchers.Go(func() {
			for ; !stopped.Load(); time.Sleep(500 * time.Millisecond) {
				d.inspect(role, pid)
			}
		})
	}
	return func() (alarms []string, peak int) {
		stopped.Store(true)
		watchers.Wait()
		alarms, peak, d.alarms, d.peak = d.alarms, d.peak, nil, 0
		return alarms, peak
	}
}

func (d *drill) inspect(role string, pid int) {
	alive, why := d.manage(role, "/alive")
	_, metrics := d.manage(role, "/metrics")
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // other systems than Linux have no figure
	d.mu.Lock()
	defer d.mu.Unlock()
	if alive != http.StatusOK {
		d.alarms = append(d.alarms, fmt.Sprintf("/alive of %s: %d %s", role, alive, why))
	}
	if unreachable.MatchString(metrics) {
		d.alarms = append(d.alarms, role+" can't reach a member")
	}
	if found := resident.FindSubmatch(status); found != nil {
		kB, _ := strconv.Atoi(string(found[1])) // the pattern has only digits
		d.peak = max(d.peak, kB<<10)
	}
}

// audit requires that each counter has all acknowledged writes, and none that was refused as not done.
func (d *drill) audit() {
	for path, done := range d.done {
		if !strings.HasPrefix(path, "/add/") {
			continue
		}
		r := d.call("GET", path)
		value, err := strconv.Atoi(strings.TrimSpace(r.body))
		require.NoError(d.t, err, "%s: %s", path, r.body)
		require.GreaterOrEqual(d.t, value, done, "%s has lost acknowledged writes", path)
		require.LessOrEqual(d.t, value, done+d.uncertain[path], "%s has writes that were refused as not done", path)
	}
}
