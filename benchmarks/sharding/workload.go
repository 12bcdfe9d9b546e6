package main

import (
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// Contenders.
const (
	actors   = "actors"
	entities = "entities"
	onHalf   = "half"    // entities, and each process gets half of the processors
	onAll    = "all"     // entities, and the default GOMAXPROCS
	younger  = "younger" // the host that ends doesn't run the coordinator
	oldest   = "oldest"  // it does
	unleased = "default" // a singleton with default settings
	leased   = "lease"   // one with a lease, which makes a quick failover safe
)

// figures are the results of one run of a workload, by name.
type figures = compare.Figures

type setting struct {
	contender string
	hosts     []string // addresses, the oldest first
}

// workload is one or more rows of the table.
type workload struct {
	id         string
	figures    []figure
	contenders []string          // the second is compared with the first
	hosts      int               // processes that host entities, beside the one that measures
	half       bool              // each process gets half of the processors instead of the default GOMAXPROCS
	leases     map[string]string // the variable that gets a folder for leases, by contender
	run        func(s setting) (figures, error)
}

// figure is one result of a workload.
type figure struct {
	name, what, unit string
	higher           bool    // higher figures are better
	target           float64 // for the ratio, or for the figure itself if absolute is set; 0: none
	absolute         bool
	slowest          bool // show the highest figure of all runs, too
}

func (w workload) row(f figure, samples map[string][]float64) compare.Row {
	return compare.Row{
		ID: w.id, What: f.what, Unit: f.unit, Higher: f.higher, Target: f.target, Absolute: f.absolute,
		Contenders: w.contenders, Samples: samples,
	}
}

// sizes divides the sizes of the workloads.
type sizes int

func (s sizes) of(full int) int { return max(full/int(s), 200) }

func workloads(s sizes) []workload {
	beside, ends := []string{actors, entities}, []string{younger, oldest}
	return []workload{
		{id: "A1", contenders: beside, hosts: 1, run: s.asks(askOrdinary, 30_000, 1, time.Microsecond),
			figures: []figure{{what: "ask one of 1000 on another node", unit: "µs", target: 1.1}}},
		{id: "A1t", contenders: beside, hosts: 1, half: true, run: s.asks(askTuned, 30_000, 1, time.Microsecond),
			figures: []figure{{what: "the same, tuned", unit: "µs", target: 1.1}}},
		{id: "A64", contenders: beside, hosts: 1, run: s.asks(askOrdinary, 500_000, 64, 0),
			figures: []figure{{what: "64 askers of 1000 on another node", unit: "k/s", higher: true, target: 0.85}}},
		{id: "G1", contenders: []string{onHalf, onAll}, hosts: 1, run: s.asks(askOrdinary, 30_000, 1, time.Microsecond),
			figures: []figure{{what: "A1 for entities, by processors of each process", unit: "µs", target: 1.3}}},
		{id: "A0", contenders: beside, run: s.asks(askOrdinary, 1_000_000, 1, time.Nanosecond),
			figures: []figure{{what: "ask one of 1000 on the same node", unit: "ns", target: 1.1}}},
		{id: "S", contenders: beside, run: s.start(500_000), figures: []figure{
			{name: "started", what: "start with the first message", unit: "k/s", higher: true, target: 300, absolute: true},
			{name: "bytes", what: "memory of an idle one", unit: "B", target: 600, absolute: true},
		}},
		{id: "K", contenders: ends, hosts: 2, run: killed, figures: []figure{
			{what: "kill -9 of a host, until its entities answer", unit: "s", target: 12, absolute: true, slowest: true},
		}},
		{id: "KL", contenders: ends, hosts: 2, leases: map[string]string{younger: shardsEnv, oldest: shardsEnv}, run: killed, figures: []figure{
			{what: fmt.Sprintf("the same, with leases of %v", leaseTTL), unit: "s", target: 9, absolute: true, slowest: true},
		}},
		{id: "KE", contenders: ends, hosts: 2, leases: map[string]string{younger: eachEnv, oldest: eachEnv}, run: killed, figures: []figure{
			{what: "the same, with a lease for each shard", unit: "s", slowest: true},
		}},
		{id: "KS", contenders: []string{unleased, leased}, hosts: 2, leases: map[string]string{leased: singletonEnv}, run: killedSingleton,
			figures: []figure{
				{what: "kill -9 of a host, until its singleton answers", unit: "s", target: 9, absolute: true, slowest: true},
			}},
	}
}

// refs returns refs to n running actors or entities: on the host, or on this node if there
// is no host.
func (s setting) refs(ask askFunc, n int) ([]actor.Ref[any], error) {
	here, err := startNode(s.hosts, len(s.hosts) > 0)
	if err != nil {
		return nil, err
	}
	var refs []actor.Ref[any]
	for i := range n {
		name := fmt.Sprintf("counter-%d", i)
		switch {
		case s.contender != actors:
			refs = append(refs, here.sharding.Ref(name))
		case len(s.hosts) > 0:
			refs = append(refs, actor.Narrow[any](here.sys.RefAt(s.hosts[0], "/user/"+name)))
		default:
			ref, err := here.spawn(name)
			if err != nil {
				return nil, err
			}
			refs = append(refs, ref)
		}
	}
	return refs, askAll(ask, refs, 10_000, 64)
}

// askAll asks the refs one after another, n times in all.
func askAll(ask askFunc, refs []actor.Ref[any], n, askers int) error {
	_, err := compare.Each(n, askers, func(i int) error { return ask(refs[i%len(refs)]) })
	return err
}

// asks measures asks to 1,000 targets: the time of one in a unit, or with 0 how many
// thousand there are each second.
func (s sizes) asks(ask askFunc, full, askers int, unit time.Duration) func(setting) (figures, error) {
	n := s.of(full)
	return func(set setting) (figures, error) {
		refs, err := set.refs(ask, 1000)
		if err != nil {
			return nil, err
		}
		begun := time.Now()
		err = askAll(ask, refs, n, askers)
		took := time.Since(begun)
		if unit == 0 {
			return figures{"": float64(n) / took.Seconds() / 1e3}, err
		}
		return figures{"": float64(took) / float64(unit) / float64(n)}, err
	}
}

// atOnce is how many actors or entities start at the same time.
const atOnce = 10_000

// start measures how fast actors and entities start on the same node, and their memory
// once they are idle.
func (s sizes) start(full int) func(setting) (figures, error) {
	n := s.of(full)
	return func(set setting) (figures, error) {
		node, err := startNode(nil, false)
		if err != nil {
			return nil, err
		}
		first := func(i int) (actor.Ref[any], error) { return node.sharding.Ref(fmt.Sprintf("counter-%d", i)), nil }
		if set.contender == actors {
			first = func(i int) (actor.Ref[any], error) { return node.spawn(fmt.Sprintf("counter-%d", i)) }
		}
		if err := started(first, -atOnce, 0); err != nil { // all shards get a home
			return nil, err
		}
		before := inUse()
		begun := time.Now()
		for i := 0; i < n; i += atOnce {
			if err := started(first, i, min(i+atOnce, n)); err != nil {
				return nil, err
			}
		}
		took := time.Since(begun)
		out := figures{"started": float64(n) / took.Seconds() / 1e3, "bytes": (inUse() - before) / float64(n)}
		runtime.KeepAlive(node)
		return out, nil
	}
}

// started starts what the numbers stand for, with a message to each, and waits until all
// messages are handled.
func started(ref func(i int) (actor.Ref[any], error), from, to int) error {
	var all sync.WaitGroup
	all.Add(to - from)
	for i := from; i < to; i++ {
		r, err := ref(i)
		if err != nil {
			return err
		}
		r.Tell(arrive{&all})
	}
	all.Wait()
	return nil
}

// inUse returns the memory of the heap and of stacks in bytes.
func inUse() float64 {
	var m runtime.MemStats
	for range 3 { // pools release their memory at the second collection
		runtime.GC()
	}
	runtime.ReadMemStats(&m)
	return float64(m.HeapInuse + m.StackInuse)
}
