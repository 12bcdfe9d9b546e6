package overload_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/load"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var roles = []string{"a", "b", "c"}

// drill is a running cluster, and what its clients have seen.
type drill struct {
	form
	t       *testing.T
	cluster *multinode.Cluster
	client  http.Client
	turn    atomic.Uint64
	writes  load.History // requests to POST /add/, with the path as the account

	mu     sync.Mutex
	alarms []string // failed probes and unreachable members
	peak   int      // highest result of limitedMemory for any node, in bytes
}

func start(t *testing.T, f form) *drill {
	d := &drill{form: f, t: t, cluster: multinode.New(t, multinode.Config{Roles: roles})}
	d.client = http.Client{Timeout: f.timeout + 10*time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	t.Cleanup(d.client.CloseIdleConnections)
	for _, role := range roles {
		d.cluster.Start(role, multinode.Program{Env: []string{
			"GOMAXPROCS=1", fmt.Sprint("GOMEMLIMIT=", memoryLimit), "TROUPE_SYSTEM_ASK_TIMEOUT=" + f.timeout.String(),
		}})
	}
	for _, role := range roles {
		require.Eventually(t, func() bool {
			return strings.Contains(d.manage(role, "/metrics").Text, `troupe_cluster_members{status="Up"} 3`) && d.manage(role, "/ready").OK()
		}, time.Minute, 100*time.Millisecond)
	}
	for id := range shards { // places the shards in turn
		require.Eventually(t, func() bool {
			return d.call("GET", fmt.Sprint("/add/", id)).OK() && d.call("POST", fmt.Sprint("/compute/", id)).OK()
		}, time.Minute, time.Millisecond)
	}
	return d
}

func (d *drill) manage(role, path string) load.Result {
	return load.Fetch(&d.client, "GET", "http://"+d.cluster.Port(role, "management")+path)
}

// call sends a request to the next node.
func (d *drill) call(method, path string) load.Result { return d.callOneOf(roles, method, path) }

// callOneOf sends a request to the next of some nodes.
func (d *drill) callOneOf(nodes []string, method, path string) load.Result {
	r := load.Fetch(&d.client, method, "http://"+d.cluster.Port(nodes[d.turn.Add(1)%uint64(len(nodes))], "http")+path)
	if method == "POST" && strings.HasPrefix(path, "/add/") {
		d.writes.Add(load.Result{Account: path, Outcome: r.Outcome})
	}
	return r
}

// traffic describes requests that begin at random times, without waiting for each other.
type traffic struct {
	route     string
	first, n  int     // the first entity id, and the number of ids
	perSecond float64 // request rate
	retries   bool    // a client repeats a request once, after Retry-After
	onePort   bool    // all requests go to the first node
	numbered  bool    // each path ends with a number of its own
}

// offer sends a load for a time, and returns when all requests have ended.
func (d *drill) offer(l traffic, duration time.Duration) []load.Result {
	var results load.History
	nodes := roles
	if l.onePort {
		nodes = roles[:1]
	}
	rate := func(at time.Duration) float64 {
		if at >= duration {
			return 0
		}
		return l.perSecond
	}
	random := rand.New(rand.NewPCG(uint64(l.first), uint64(l.perSecond)))
	load.Poisson(random, rate, func(at time.Duration) func() {
		path := fmt.Sprint(l.route, l.first+random.IntN(l.n))
		if l.numbered {
			path = fmt.Sprint(path, "/", int64(at))
		}
		return func() {
			r := d.callOneOf(nodes, "POST", path)
			if l.retries && r.RetryAfter > 0 {
				time.Sleep(r.RetryAfter)
				began := r.Began
				r = d.callOneOf(nodes, "POST", path)
				r.Began = began
			}
			results.Add(r)
		}
	})
	return results.All()
}

var unreachable = regexp.MustCompile(`(?m)^troupe_cluster_unreachable [1-9]`)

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
	alive, metrics := d.manage(role, "/alive"), d.manage(role, "/metrics").Text
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // only Linux has this file
	d.mu.Lock()
	defer d.mu.Unlock()
	if !alive.OK() {
		d.alarms = append(d.alarms, fmt.Sprintf("/alive of %s: %s", role, alive.Text))
	}
	if unreachable.MatchString(metrics) {
		d.alarms = append(d.alarms, role+" can't reach a member")
	}
	if bytes, ok := limitedMemory(status); ok {
		d.peak = max(d.peak, bytes)
	} else if runtime.GOOS == "linux" {
		d.alarms = append(d.alarms, "the memory of "+role+" can't be measured")
	}
}

// audit requires that each account has all acknowledged writes, and none that was refused as not done.
func (d *drill) audit() {
	acknowledged, inDoubt := map[string]int{}, map[string]int{}
	for _, r := range d.writes.All() {
		if r.OK() {
			acknowledged[r.Account]++
		} else if r.Outcome == load.InDoubt {
			inDoubt[r.Account]++
		}
	}
	for path, done := range acknowledged {
		r := d.call("GET", path)
		value, err := strconv.Atoi(r.Text)
		require.NoError(d.t, err, "%s: %s", path, r.Text)
		require.GreaterOrEqual(d.t, value, done, "%s has lost acknowledged writes", path)
		require.LessOrEqual(d.t, value, done+inDoubt[path], "%s has writes that were refused as not done", path)
	}
}
