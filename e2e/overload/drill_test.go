// The overload drill runs three processes of the service in service_test.go, offers them more
// than they can do, and prints how much they answer.
//
//	make overload            the full drill, which needs a machine to itself
//	.ci/run --only overload  the short form, with wide margins
//
// The bottleneck is a simulated disk, so the capacity is the same on every machine. Only one row overloads the
// processor, and measures its capacity first. Requests arrive at random times, whether or not earlier requests were answered.
// The column of memory shows the largest node's peak without its executable, as a share of GOMEMLIMIT; see memory_test.go.
package overload_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/load"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var formName = flag.String("overload", "", "the form of the drill to run: short or full")

func TestMain(m *testing.M) { multinode.Main(m, main) }

// form holds the durations and the targets of a drill.
type form struct {
	timeout, load, stall time.Duration // ask timeout, duration of each row's load, duration of a disk stall
	entities             int
	multiples            []float64 // loads, as multiples of the capacity

	goodput, cpuGoodput float64       // the least share of the capacity that is answered
	manyGoodput         float64       // the same for manyEntities; 0 leaves that row out
	bystanders          float64       // the least share of the other entities' requests that is answered
	recovery            time.Duration // time allowed to recover from a load or a stall; doubled if clients retry

	// memoryAfterStall replaces memoryShareMax from the row with the stall on. A stall that outlasts
	// the journal's WriteTimeout restarts the flooded entity. The new instance inherits the backlog,
	// but not the headroom that was reserved for it, so only GOMEMLIMIT itself bounds the garbage.
	memoryAfterStall float64
}

var forms = map[string]form{
	"short": {
		timeout: 2 * time.Second, load: 4 * time.Second, stall: 3 * time.Second, entities: 30, multiples: []float64{2, 5},
		goodput: 0.4, bystanders: 0.8, recovery: 20 * time.Second, memoryAfterStall: memoryShareMax,
	},
	"full": {
		timeout: 5 * time.Second, load: 20 * time.Second, stall: 20 * time.Second, entities: 60, multiples: []float64{0.5, 1, 1.5, 2, 3, 5},
		goodput: 0.9, cpuGoodput: 0.6, manyGoodput: 0.9, bystanders: 0.999, recovery: 5 * time.Second, memoryAfterStall: 1,
	},
}

// The capacities in commands per second, of the three disks together and of one entity.
const (
	capacity       = 3 * float64(time.Second) / float64(eventTime)
	entityCapacity = float64(time.Second) / float64(eventTime+ackTime)
)

// These are the ids of the overloaded entities. The ordinary entities have lower ids.
const (
	hotID     = 1000
	floodedID = 1001
	orderedID = 1002 // the bystanders of this entity have the next ids
)

// portFlood is a request rate, per second, that would use up all connections of a node in just over two seconds.
const portFlood = 600

// One row spreads its load so widely that no mailbox has a backlog, and the queue is in the journal.
const (
	manyEntities = 10_000
	firstOfMany  = 2000
)

// row is one kind of overload.
type row struct {
	name     string
	load     traffic
	capacity float64 // commands per second that the service can handle under this load
	least    float64 // share of the capacity, or of a smaller load, that must be answered
	beside   traffic // simultaneous requests to other entities; may be zero
	longer   bool    // the load lasts three times as long, and the recovery may take twice as long
	stalls   bool    // the disks stall for the form's time
	memory   float64 // share of GOMEMLIMIT that each node must stay below; 0 means memoryShareMax
}

func (d *drill) usual(share float64) traffic {
	return traffic{route: "/add/", n: d.entities, perSecond: share * capacity}
}

func (d *drill) rows() (rows []row) {
	for _, multiple := range d.multiples {
		rows = append(rows, row{name: fmt.Sprint(multiple, " times the capacity"), load: d.usual(multiple), capacity: capacity, least: d.goodput})
	}
	if d.manyGoodput > 0 {
		many := traffic{route: "/add/", first: firstOfMany, n: manyEntities, perSecond: 3 * capacity}
		rows = append(rows, row{name: "3 times the capacity, 10,000 entities", load: many, capacity: capacity, least: d.manyGoodput, longer: true})
	}
	retrying := d.usual(0.8)
	retrying.retries = true
	hot := traffic{route: "/add/", first: hotID, n: 1, perSecond: 10 * entityCapacity}
	flood := traffic{route: "/tell/", first: floodedID, n: 1, perSecond: 10 * entityCapacity}
	orders := traffic{route: "/order/", first: orderedID, n: 1, perSecond: portFlood, onePort: true, numbered: true}
	otherOrders := traffic{route: "/order/", first: orderedID + 1, n: d.entities, perSecond: 0.2 * capacity, onePort: true, numbered: true}
	return append(rows,
		row{name: "a hot entity", load: hot, capacity: entityCapacity, least: d.goodput, beside: d.usual(0.1)},
		row{name: "a hot entity behind one port", load: orders, capacity: entityCapacity, beside: otherOrders},
		row{name: "a flood of tells (accepted)", load: flood, capacity: entityCapacity, beside: d.usual(0.1)},
		row{name: "a stall of the store, with retries", load: retrying, capacity: capacity, stalls: true, memory: d.memoryAfterStall},
	)
}

// processorRow measures the capacity of the processors with clients that wait for their answers.
func (d *drill) processorRow() row {
	var answered atomic.Int64
	var clients sync.WaitGroup
	began := time.Now()
	for id := range 3 * len(roles) {
		clients.Go(func() {
			for time.Since(began) < d.load/4 {
				if d.call("POST", fmt.Sprint("/compute/", id)).OK() {
					answered.Add(1)
				}
			}
		})
	}
	clients.Wait()
	measured := float64(answered.Load()) / time.Since(began).Seconds()
	require.Positive(d.t, measured)
	computing := traffic{route: "/compute/", n: shards, perSecond: 3 * measured}
	return row{name: "an overloaded processor", load: computing, capacity: measured, least: d.cpuGoodput, memory: d.memoryAfterStall}
}

// recover offers half of the capacity, one second at a time, until all requests of a second are
// answered promptly. It returns how long after since that second began.
func (d *drill) recover(since time.Time, patience time.Duration) time.Duration {
	for {
		waited := time.Since(since)
		late := func(r load.Result) bool { return !r.OK() || r.Took() > d.timeout/2 }
		if !slices.ContainsFunc(d.offer(d.usual(0.5), time.Second), late) || waited > patience {
			return waited
		}
	}
}

// run offers the load of a row, prints its figures and checks them.
func (d *drill) run(r row) {
	stop, began := d.watch(), time.Now()
	duration, patience := d.load, d.recovery
	if r.longer {
		duration, patience = 3*duration, 2*patience
	}
	if r.stalls {
		patience *= 2
		duration = d.stall + d.timeout/2
		for range roles {
			require.True(d.t, d.call("POST", fmt.Sprint("/stall/", d.stall)).OK())
		}
	}
	var results, others []load.Result
	var loads sync.WaitGroup
	loads.Go(func() { results = d.offer(r.load, duration) })
	if r.beside.n > 0 {
		loads.Go(func() { others = d.offer(r.beside, duration) })
	}
	time.Sleep(duration)
	end := began.Add(duration)
	if r.stalls {
		end = began.Add(d.stall)
	}
	normalAfter := d.recover(end, patience)
	loads.Wait()
	alarms, peak := stop()

	answered := goodput(results, began.Add(duration/2), duration/2)
	served, memory := share(others, load.Result.OK), float64(peak)/memoryLimit
	unknown := 100 - 100*share(results, func(r load.Result) bool { return r.Outcome != load.InDoubt })
	fmt.Printf("| %s | %.0f | %.0f | %.0f | %.1f %% | %v | %.1f %% | %.2f | %v |\n", r.name, r.capacity, r.load.perSecond, answered,
		unknown, refusalTime(results).Round(time.Millisecond), 100*served, memory, normalAfter.Round(100*time.Millisecond))
	// Arrivals are random, so a period may have a tenth less than the mean.
	assert.GreaterOrEqual(d.t, answered, r.least*min(r.capacity, 0.9*r.load.perSecond), "%s: answers a second", r.name)
	assert.GreaterOrEqual(d.t, served, d.bystanders, "%s: requests of other entities", r.name)
	assert.Less(d.t, memory, cmp.Or(r.memory, memoryShareMax), "%s: memory without the executable, as a share of GOMEMLIMIT", r.name)
	assert.LessOrEqual(d.t, normalAfter, patience, "%s: recovery", r.name)
	assert.Empty(d.t, alarms, r.name)
}

// goodput returns the number of answers per second in a period.
func goodput(results []load.Result, from time.Time, period time.Duration) float64 {
	inPeriod := func(r load.Result) bool { return r.OK() && !r.Ended.Before(from) && r.Ended.Before(from.Add(period)) }
	return share(results, inPeriod) * float64(len(results)) / period.Seconds()
}

// share returns the share of the results with a property, or 1 if there are no results.
func share(results []load.Result, has func(load.Result) bool) float64 {
	if len(results) == 0 {
		return 1
	}
	lacking := slices.DeleteFunc(slices.Clone(results), has)
	return 1 - float64(len(lacking))/float64(len(results))
}

// refusalTime returns the median time that a failed request took.
func refusalTime(results []load.Result) time.Duration {
	var times []time.Duration
	for _, r := range results {
		if !r.OK() {
			times = append(times, r.Took())
		}
	}
	slices.Sort(times)
	if len(times) == 0 {
		return 0
	}
	return times[len(times)/2]
}

func TestAnOverloadedClusterKeepsItsCapacity(t *testing.T) {
	if *formName == "" {
		t.Skip("needs -overload short or -overload full")
	}
	f, known := forms[*formName]
	require.True(t, known, "-overload %s: want short or full", *formName)
	d := start(t, f)
	fmt.Println("| Load | Capacity/s | Offered/s | Answered/s | Outcome unknown | Refused after | Others answered | Memory / limit | Normal after |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|")
	for _, r := range d.rows() {
		d.run(r)
	}
	d.run(d.processorRow())
	d.audit()
}
