package main

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	runtime "github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	replicated "github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	projecting "github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
	single "github.com/troupe-go/troupe/singleton"
)

// drill is a healthy cluster of three nodes in virtual time, in which something is about to go wrong.
type drill struct {
	t       *testing.T
	world   *clustertest.World
	nodes   []*cluster.Cluster
	servers handlers
	journal *failingJournal
	jobs    *sharding.Sharding[job]
}

// failingJournal is a journal whose database can be down.
type failingJournal struct {
	*persistence.Memory
	down atomic.Bool
}

func (j *failingJournal) Err() error {
	if j.down.Load() {
		return errors.New("connection refused")
	}
	return nil
}

// job keeps an entity busy for some time, and may fail.
type job struct {
	runtime.Returns[int]
	Takes time.Duration
	Fails bool
}

type worker struct{}

func (worker) Receive(ctx *runtime.Context, j job) {
	time.Sleep(j.Takes)
	switch {
	case j.Fails:
		ctx.Reply(runtime.Failure{Err: errors.New("no ink")})
	case !ctx.Sender().IsZero():
		runtime.Reply(ctx, j, 1)
	}
}

func inDrill(t *testing.T, f func(t *testing.T, d *drill)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		d := &drill{t: t, world: w, servers: handlers{}, journal: &failingJournal{Memory: persistence.NewMemory()}}
		for _, host := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
			d.nodes = append(d.nodes, d.open(host))
		}
		w.AwaitUp(time.Minute)
		for _, cl := range slices.Backward(d.nodes) {
			require.NoError(t, errors.Join(codec.Register[job](cl.System().Registry(), "shop.Job"), codec.Register[added](cl.System().Registry(), "shop.Added")))
			var err error
			d.jobs, err = sharding.Start(cl, sharding.Config[job]{Name: "job", Shards: 6, New: func(*sharding.Entity) runtime.Receiver[job] { return worker{} }})
			require.NoError(t, err)
		}
		time.Sleep(3 * time.Second)
		f(t, d)
	})
}

// open starts a node that accepts all findings about settings.
func (d *drill) open(host string, changes ...func(*clustertest.Config)) *cluster.Cluster {
	cl := d.world.Open(host+":2551", func(c *clustertest.Config) {
		c.Downing = downing.Off{}
		for _, change := range changes {
			change(c)
		}
	})
	cfg := management.Config{Token: token, Writes: true, Journal: d.journal}
	for _, rule := range doctor.Rules() {
		if rule.Setting {
			cfg.Accepted = append(cfg.Accepted, rule.Name)
		}
	}
	var err error
	d.servers[host+":8558"], err = management.Handler(cl, cfg)
	require.NoError(d.t, err)
	return cl
}

func (d *drill) enter(host, line string) string {
	return enter(d.servers, "troupe -node http://"+host+":8558 "+line)
}

func (d *drill) get(host, path string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, "http://"+host+path, nil), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer "+token)
	d.servers[host+":8558"].ServeHTTP(w, r)
	return w
}

// views returns the output of each view of a node.
func (d *drill) views(host string) map[string]string {
	all := map[string]string{
		"doctor": d.enter(host, "doctor"), "health": d.enter(host, "health"),
		"dashboard": d.get(host, "/api/v1/nodes").Body.String(),
	}
	body := d.get(host, "/api/v1/diagnostics").Body.Bytes()
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	require.NoError(d.t, err)
	text, err := fs.ReadFile(archive, host+"_2551/health.json")
	require.NoError(d.t, err)
	all["diagnostics"] = string(text)
	return all
}

// raised matches the series for which the shipped alerts fire.
var raised = regexp.MustCompile(`troupe_health_condition\{kind="state",rule="([\w-]+)",severity="\w+"\} 1\n`)

// expect requires that a node has exactly these conditions, in every view, and that they mention a text.
func (d *drill) expect(host string, ready bool, text string, rules ...string) {
	d.t.Helper()
	require.Equal(d.t, ready, d.get(host, "/ready").Code == http.StatusOK)
	metrics := d.get(host, "/metrics").Body.String()
	require.Equal(d.t, ready, strings.Contains(metrics, "\ntroupe_cluster_ready 1\n"))
	var alerts []string
	for _, match := range raised.FindAllStringSubmatch(metrics, -1) {
		alerts = append(alerts, match[1])
	}
	views := d.views(host)
	require.ElementsMatch(d.t, rules, alerts, views["doctor"])
	require.Equal(d.t, rules == nil, strings.Contains(metrics, "\ntroupe_health_status 0\n"))
	require.Equal(d.t, !ready, strings.HasSuffix(views["health"], "exit status 3\n"))
	if rules == nil {
		require.Equal(d.t, "nothing to change\n", views["doctor"])
		require.Equal(d.t, "alive  yes\nready  yes\n", views["health"])
		require.NotContains(d.t, views["dashboard"]+views["diagnostics"], `"rule"`)
		return
	}
	require.Contains(d.t, views["doctor"], ", since 2000-")
	require.True(d.t, strings.HasSuffix(views["doctor"], "exit status 3\n"))
	for view, shown := range views {
		for _, want := range append(rules, text) {
			require.Contains(d.t, shown, want, view)
		}
	}
}

const first = "127.0.0.1"

func (d *drill) expectHealth() {
	d.t.Helper()
	d.expect(first, true, "")
}

// entityOn returns the id of a running entity on a node.
func (d *drill) entityOn(host string) string {
	for i := range 100 {
		id := "job/" + strconv.Itoa(i)
		_, err := runtime.Ask(d.t.Context(), d.jobs.Ref(id), job{})
		require.NoError(d.t, err)
		if d.jobs.Locate(id).Node.Addr == host+":2551" {
			return id
		}
	}
	d.t.Fatal("no entity runs on", host)
	return ""
}

func TestDrillDatabaseDown(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		d.journal.down.Store(true)
		d.expect(first, false, "connection refused. As a result: the node is not ready", "journal-down")
		require.Contains(t, d.enter(first, "health -member troupe://shop@127.0.0.2:2551"), "the node is not ready\nexit status 3\n")
		d.nodes[0].System().Publish(persistence.Failed{ID: "cart/bob", Err: persistence.ErrUnavailable}) // and stays idle
		d.journal.down.Store(false)
		d.expectHealth()

		// A failure of a journal that management doesn't know is noticed through the actors that fail.
		d.nodes[0].System().Publish(persistence.Failed{ID: "cart/ada", Err: persistence.ErrUnavailable})
		require.Contains(t, d.enter(first, "health"), "the journal is down: store is unavailable")
		time.Sleep(46 * time.Second)
		require.Equal(t, "nothing to change\n", d.enter(first, "doctor"))
	})
}

func TestDrillStuckEntity(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		id := d.entityOn(first)
		d.jobs.Ref(id).Tell(job{Takes: 20 * time.Second})
		for range 20 {
			d.jobs.Ref(id).Tell(job{})
		}
		time.Sleep(12 * time.Second)
		d.expect(first, true, url.PathEscape(id), "actors-blocked")
		require.Regexp(t, `(?m)^job +\d +`+id+` +0\.0 +2\d$`, d.enter(first, "shard busiest"))
		require.Regexp(t, `(?m)most waiting messages:\n.+\njob +\d +`+id+` +0\.0 +2\d$`, d.enter(first, "shard busiest"))
		require.Equal(t, 1, strings.Count(d.enter(first, "shard busiest -o name"), "\n"))
		require.Regexp(t, `(?s) main\.job\n.+worker\.Receive`, d.enter(first, "slowturns"))
		time.Sleep(9 * time.Second)
		d.expectHealth()
	})
}

func TestDrillOverloadedActor(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		mailer, err := d.nodes[0].System().Spawn("mailer", func() runtime.Actor {
			return runtime.Func(func(*runtime.Context) { time.Sleep(20 * time.Millisecond) })
		})
		require.NoError(t, err)
		for i := range 800 {
			mailer.Tell(i)
		}
		time.Sleep(12 * time.Second)
		d.expect(first, true, "/user/mailer", "mailboxes-growing")
		require.NotContains(t, d.enter(first, "slowturns"), "mailer")
		time.Sleep(5 * time.Second)
		d.expectHealth()
	})
}

func TestDrillCrashLoop(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		rates, err := d.nodes[0].System().Spawn("rates", func() runtime.Actor {
			return runtime.Func(func(ctx *runtime.Context) { ctx.Fail(errors.New("no such currency")) })
		})
		require.NoError(t, err)
		for i := range 6 {
			rates.Tell(i)
			time.Sleep(time.Second)
		}
		d.expect(first, true, "/user/rates (no such currency)", "crash-loop")
		time.Sleep(10 * time.Second)
		d.expectHealth()
	})
}

func TestDrillFrozenNode(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		d.world.Stall(d.nodes[2])
		got := d.enter(first, "doctor") // before any node has noticed
		require.Contains(t, got, "127.0.0.3:2551 was not examined")
		require.NotContains(t, got, "nothing to change")
		require.True(t, strings.HasSuffix(got, "exit status 3\n"), got)
		time.Sleep(4 * time.Second)
		d.expect(first, true, "127.0.0.3:2551", "unreachable")
		require.Contains(t, d.enter(first, "diagnostics "+filepath.Join(t.TempDir(), "d.zip")), "127.0.0.3_2551/error.txt")
		d.world.Heal(d.nodes[2])
		time.Sleep(10 * time.Second)
		d.expectHealth()
	})
}

func TestDrillPoisonEvent(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		sys := d.nodes[0].System()
		name, payload, err := sys.Registry().Encode(sys.Scope(), nil, added{"pen", 1})
		require.NoError(t, err)
		require.NoError(t, d.journal.Append(t.Context(), "account/4711", runtime.Epoch{}, []persistence.Event{{Seq: 1, Name: name, Payload: payload, Time: time.Now()}}))
		for name, stopAfter := range map[string]int{"billing": 0, "tax": 1} {
			_, err = runtime.SpawnTyped(sys, name, func() runtime.Receiver[projecting.Command] {
				return projecting.New(projecting.Config{
					Name: name, Journal: d.journal.Memory, StopAfter: stopAfter,
					Target: projecting.AtLeastOnce(&projecting.Memory{}, func(context.Context, []projecting.Event) error { return errors.New("unknown currency") }),
				})
			})
			require.NoError(t, err)
		}
		time.Sleep(2 * time.Second)
		d.expect(first, true, "billing (at account/4711 1: ", "projection-stuck", "projection-stopped")
		for _, skip := range regexp.MustCompile(`troupe (projection skip .*)`).FindAllStringSubmatch(d.enter("127.0.0.2", "projection list"), -1) {
			require.NotContains(t, d.enter("127.0.0.2", skip[1]+" -yes"), "exit status")
		}
		time.Sleep(time.Second)
		d.expectHealth()
	})
}

func TestDrillNodeThatCannotJoin(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		const late = "127.0.0.4"
		for _, cl := range d.nodes {
			d.world.Net.Cut(cl.Self().Addr, late+":2551")
		}
		d.open(late)
		time.Sleep(5 * time.Second)
		d.expect(late, false, "127.0.0.1:2551", "not-ready")
		for _, line := range []string{"top -every 500ms", "log show", "projection list", "actor list -member " + late + ":2551"} {
			require.NotContains(t, d.enter(late, line), "exit status", line)
		}
		for _, cl := range d.nodes {
			d.world.Net.Heal(cl.Self().Addr, late+":2551")
		}
		d.world.AwaitUp(time.Minute)
		d.expect(late, true, "")
	})
}

func TestDrillShutdown(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		sys := d.nodes[0].System()
		require.NoError(t, sys.OnStop(runtime.PhaseServiceUnbind, "drain", func(context.Context) error { time.Sleep(time.Second); return nil }))
		sys.BeginStop("SIGTERM")
		d.expect(first, false, "SIGTERM", "shutting-down")
	})
}

func TestAnOperatorStopsAnEntityOnAnyNode(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		id := d.entityOn("127.0.0.2")
		require.Contains(t, d.enter(first, "shard stop job "+id), "add -yes\nexit status 2\n")
		ref := "troupe://shop@127.0.0.2:2551" + d.jobs.Ref(id).Path()
		require.Contains(t, d.enter(first, "actor show "+ref), "main.worker", "as dead letters name it")
		require.Equal(t, "Stopped entity "+id+" of job\n", d.enter("127.0.0.3", "shard stop job "+id+" -yes"))
		require.Contains(t, d.enter(first, "shard stop job "+id+" -yes"), "doesn't run on 127.0.0.2:2551\nexit status 1\n")
		_, err := runtime.Ask(t.Context(), d.jobs.Ref(id), job{})
		require.NoError(t, err, "the next message starts it again")
		for path := range strings.Lines(d.enter(first, "actor tree -member 127.0.0.2:2551 -under /system/sharding-job -limit 100 -o name")) {
			if strings.HasSuffix(path, url.PathEscape(id)+"\n") {
				require.Equal(t, "Stopped "+path, d.enter(first, "actor stop -yes -member 127.0.0.2:2551 "+path))
				return
			}
		}
		t.Fatal("the tree doesn't list the entity")
	})
}

func TestAsksAreMeasuredByEntityType(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		ref := d.jobs.Ref(d.entityOn(first))
		for _, j := range []job{{Takes: 300 * time.Millisecond}, {Takes: 300 * time.Millisecond, Fails: true}, {Takes: 6 * time.Second}} {
			time.Sleep(time.Millisecond)
			_, _ = runtime.Ask(t.Context(), ref, j)
		}
		require.Contains(t, d.get(first, "/metrics").Body.String(), `troupe_shard_asks_failed_total{type="job"} 2`)
		require.Contains(t, d.get(first, "/api/v1/figures").Body.String(), `{"upToSeconds":0.5,"asks":2},{"upToSeconds":5,"asks":1}`)
	})
}

func TestPrintedNamesAreInput(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		require.Equal(t, "cart/ada\n", enter(s.managements, "troupe persistence list -o name"))
		require.Equal(t, "/user/checkout/mail\n", enter(s.managements, "troupe actor list -limit 1 -o name"))
		require.Contains(t, enter(s.managements, "troupe deadletters -o name"), "troupe://shop@10.0.0.1:2551/user/checkout/fax\n")
		require.Contains(t, enter(s.managements, "troupe actor show troupe://shop@10.0.0.2:2551/user/sales#7"), "/user/sales\n")
		require.Contains(t, enter(s.managements, "troupe doctor -member troupe://shop@10.0.0.2:2551"), "one-seed, 10.0.0.2:2551\n")
	})
}

func TestAkkaVerbsKeepTheirExplicitFormats(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for verb, command := range map[string]string{"members": "cluster members", "cluster-status": "cluster status"} {
			for _, format := range []string{" -json", " -o name", " -o table"} {
				require.Equal(t, enter(s.managements, "troupe "+command+format), enter(s.managements, "troupe "+verb+format))
			}
		}
	})
}

// outage makes the stores of a drill fail.
type outage struct{ down atomic.Bool }

func (o *outage) err() error {
	if o.down.Load() {
		return errors.New("connection refused")
	}
	return nil
}

type failingLeases struct {
	lease.Store
	*outage
}

func (s failingLeases) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := s.err(); err != nil {
		return lease.Record{}, err
	}
	return s.Store.Get(ctx, name)
}

func (s failingLeases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := s.err(); err != nil {
		return err
	}
	return s.Store.Swap(ctx, name, old, next)
}

type failingData struct {
	replicated.Store
	*outage
}

func (s failingData) Save(ctx context.Context, data string, batch []replicated.Replacement) ([]replicated.Record, error) {
	if err := s.err(); err != nil {
		return nil, err
	}
	return s.Store.Save(ctx, data, batch)
}

func (d *drill) startClerk(store lease.Store, nodes ...*cluster.Cluster) {
	for _, cl := range nodes {
		_, err := single.Start(cl, single.Config[job]{Name: "clerk", Lease: store, New: func() runtime.Receiver[job] { return worker{} }})
		require.NoError(d.t, err)
	}
}

func TestDrillLeaseStoreDown(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		store := failingLeases{lease.NewMemory(), &outage{}}
		d.startClerk(store, d.nodes...)
		time.Sleep(time.Second)
		store.down.Store(true)
		time.Sleep(5 * time.Second)
		d.expect(first, true, "singleton-clerk (connection refused)", "lease-store-down")
		store.down.Store(false)
		time.Sleep(5 * time.Second)
		d.expectHealth()
	})
}

func TestTheStoreOfTheDowningLeaseIsCheckedBeforeAPartition(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		d, store := &drill{t: t, world: w, servers: handlers{}, journal: &failingJournal{Memory: persistence.NewMemory()}}, failingLeases{lease.NewMemory(), &outage{}}
		d.open(first, func(c *clustertest.Config) { c.Downing, c.Lease.Store = downing.LeaseMajority{}, store })
		w.AwaitUp(time.Minute)
		store.down.Store(true)
		time.Sleep(11 * time.Second)
		d.expect(first, true, "downing (connection refused)", "lease-store-down")
		store.down.Store(false)
		time.Sleep(11 * time.Second)
		d.expectHealth()
	})
}

func TestDrillDataStoreDown(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		store := failingData{&replicated.Memory{}, &outage{}}
		var data *replicated.Data
		for _, cl := range slices.Backward(d.nodes) {
			var err error
			data, err = replicated.Start(cl, replicated.Config{Name: "stock", Durable: []string{"n"}, Store: store})
			require.NoError(t, err)
		}
		time.Sleep(3 * time.Second)
		store.down.Store(true)
		key, err := replicated.Use[replicated.GCounter](data, "n")
		require.NoError(t, err)
		_, err = key.Update(t.Context(), replicated.Local, func(c replicated.GCounter) replicated.GCounter { return c.Add(1) })
		require.ErrorIs(t, err, replicated.ErrNotStored)
		d.expect(first, true, "stock (connection refused)", "data-store-down")
		store.down.Store(false)
		time.Sleep(15 * time.Second)
		d.expectHealth()
	})
}

func TestDrillSingletonThatTheOldestMemberHasNotStarted(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		d.startClerk(nil, d.nodes[1:]...)
		time.Sleep(25 * time.Second) // nobody sends to it
		d.expect("127.0.0.2", true, "127.0.0.1:2551, hasn't started the singleton", "singleton-missing")
		d.startClerk(nil, d.nodes[0])
		time.Sleep(3 * time.Second)
		d.expectHealth()
	})
}

func TestDrillCoordinatorThatTheOldestMemberHasNotStarted(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		start := func(cl *cluster.Cluster) {
			_, err := sharding.Start(cl, sharding.Config[job]{Name: "print", Shards: 2, New: func(*sharding.Entity) runtime.Receiver[job] { return worker{} }})
			require.NoError(t, err)
		}
		start(d.nodes[1])
		start(d.nodes[2])
		time.Sleep(25 * time.Second)
		d.expect("127.0.0.2", true, "127.0.0.1:2551, hasn't started the singleton", "singleton-missing")
		d.expect(first, true, "not on this node", "component-absent")
		start(d.nodes[0])
		time.Sleep(5 * time.Second)
		d.expectHealth()
	})
}

func TestDrillTroubleInAnotherZone(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		const far = "127.0.1.1"
		d := &drill{t: t, world: w, servers: handlers{}, journal: &failingJournal{Memory: persistence.NewMemory()}}
		w.AwaitUp(time.Minute, d.open(first, func(c *clustertest.Config) { c.Zone = "eu" }))
		d.journal = &failingJournal{Memory: persistence.NewMemory()}
		cl := d.open(far, func(c *clustertest.Config) {
			c.Zone, c.Seeds, c.OtherZones = "us", []string{far + ":2551"}, []string{first + ":2551"}
		})
		d.world.AwaitUp(time.Minute, cl)
		time.Sleep(5 * time.Second)
		d.expectHealth()

		d.journal.down.Store(true)
		require.Contains(t, d.enter(first, "doctor"), "journal-down critical, "+far+":2551")
		require.Contains(t, d.get(first, "/api/v1/diagnostics").Body.String(), far+"_2551/health.json")
		require.Contains(t, d.enter(first, "log level debug -member "+far+":2551"), "exit status", "changes stay within the zone")
		d.journal.down.Store(false)

		d.world.Stall(cl)
		got := d.enter(first, "doctor")
		require.Contains(t, got, far+":2551 was not examined")
		require.True(t, strings.HasSuffix(got, "exit status 3\n"), got)
		d.world.Heal(cl)
	})
}

func TestDrillTopShowsTheBacklogOfAnotherNode(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		end := make(chan struct{})
		defer close(end)
		mailer, err := d.nodes[1].System().Spawn("mailer", func() runtime.Actor { return runtime.Func(func(*runtime.Context) { <-end }) })
		require.NoError(t, err)
		for i := range 751 {
			mailer.Tell(i)
		}
		require.Regexp(t, `(?m)^127.0.0.2:2551 .* 75\d `, d.enter(first, "top"))
	})
}

func TestDrillAStuckShardIsAFindingUntilItsEntityReturns(t *testing.T) {
	inDrill(t, func(t *testing.T, d *drill) {
		id := d.entityOn(first)
		d.jobs.Ref(id).Tell(job{Takes: time.Minute})
		time.Sleep(time.Second)
		require.NotContains(t, d.enter(first, "shard move job "+strconv.Itoa(d.jobs.Locate(id).Shard)+" 127.0.0.2:2551"), "exit status")
		time.Sleep(58 * time.Second)
		d.expect(first, true, "job (1)", "actors-blocked", "shards-stuck")
		time.Sleep(2 * time.Second)
		d.expectHealth()
	})
}
