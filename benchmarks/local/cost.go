package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/management"
)

// bare is a system whose actors have no options.
const bare = "bare"

// feature is something that can be switched on: by the system's configuration, by options
// of the actors, or by reading the actor tree.
type feature struct {
	name    string
	cfg     actor.Config
	opts    []actor.SpawnOption
	looking bool // the tree of actors is read all the time
	scraped bool // the system is a node of a cluster, whose metrics are read all the time
}

var features = []feature{
	{name: bare},
	{name: "supervision", opts: []actor.SpawnOption{supervision}},
	{name: "bounded mailbox", opts: []actor.SpawnOption{bounded}},
	{name: "priority mailbox", opts: []actor.SpawnOption{actor.Mailbox{Priority: func(any) int { return 0 }}}},
	{name: "interceptor", opts: []actor.SpawnOption{passOn}},
	{name: "tree read every 10 ms", looking: true},
	{name: "metrics read every 100 ms", scraped: true},
	{name: "message ages", cfg: actor.Config{MessageAges: true}},
	{name: "profile labels", cfg: actor.Config{ProfileLabels: true}},
	{name: "byte budget", cfg: actor.Config{MailboxBytes: 1 << 40}},
	{name: "no watchdog", cfg: actor.Config{SlowTurn: -1}},
	{
		name: "all of them", looking: true,
		cfg:  actor.Config{MessageAges: true, ProfileLabels: true, MailboxBytes: 1 << 40},
		opts: []actor.SpawnOption{supervision, bounded, passOn},
	},
}

var (
	supervision = actor.Supervise{
		MaxRestarts: 5, Within: time.Minute,
		Backoff: actor.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second},
		Decide:  func(error) actor.Directive { return actor.Restart },
	}
	bounded = actor.Bounded(1 << 30) // never full: this measures the cost of counting, not of refusing
	passOn  = actor.Intercept(func(_ *actor.Context, msg any, next func(msg any)) { next(msg) })
)

// costs are the workloads S1 to S3: the cost of each feature, compared with the bare
// system.
func costs(scale int) []workload {
	million := sized(1_000_000, scale)
	kinds := []struct {
		id, what string
		run      func(p troupe) figures
	}{
		{"S1", "one way, a message", func(p troupe) figures {
			return each(4*million, p.oneWay(ordinary, 1, 1, 4*million))
		}},
		{"S2", "ping-pong, a round trip", func(p troupe) figures {
			return each(million, p.pingPong(tuned, 1, million))
		}},
		{"S3", "ask from a goroutine", func(p troupe) figures {
			return each(million/2, p.ask(tuned, 1, million/2))
		}},
	}
	var names []string
	for _, f := range features {
		names = append(names, f.name)
	}
	var all []workload
	for _, k := range kinds {
		all = append(all, workload{
			id: k.id, what: k.what, unit: "ns", contenders: names,
			run: func(contender string) figures {
				f := featureOf(contender)
				p := newTroupe(f.cfg)
				defer p.stop()
				if f.looking {
					defer p.lookOn()()
				}
				if f.scraped {
					defer p.scrape()()
				}
				p.opts = f.opts
				return k.run(p)
			},
		})
	}
	return all
}

func featureOf(name string) feature {
	for _, f := range features {
		if f.name == name {
			return f
		}
	}
	return feature{name: name}
}

// lookOn reads the tree of actors every ten milliseconds, a thousand times as often as a
// metrics collector would, until the returned function is called.
func (p troupe) lookOn() (end func()) {
	var waiting atomic.Int64
	return every(10*time.Millisecond, func() {
		for info := range p.sys.Tree() {
			waiting.Add(int64(info.Waiting))
		}
	})
}

// scrape makes the system a node of a cluster, and reads its metrics every 100 ms until the
// returned function is called.
func (p troupe) scrape() (end func()) {
	const token = "read the metrics"
	cl, err := cluster.Start(context.Background(), p.sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		panic(err)
	}
	handler, err := management.Handler(cl, management.Config{Token: token})
	if err != nil {
		panic(err)
	}
	return every(100*time.Millisecond, func() {
		r := httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		w := httptest.NewRecorder()
		if handler.ServeHTTP(w, r); w.Code != http.StatusOK {
			panic(fmt.Sprintf("read the metrics: %d %s", w.Code, w.Body))
		}
	})
}

// every calls f periodically on another goroutine, until the returned function is called.
func every(interval time.Duration, f func()) (end func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				f()
			case <-stop:
				return
			}
		}
	}()
	return func() {
		close(stop)
		<-stopped
	}
}
