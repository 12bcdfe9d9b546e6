package matrix_test

import (
	"cmp"
	"math/rand/v2"
	"time"
)

// workload is a row of the matrix. Unless a field says otherwise, fronts ask entities whose handlers block on a pool of their host.
type workload struct {
	name                 string
	entities, frontCount int
	slots                int // the bottleneck's slots for each host; default 2

	// One in longEvery jobs takes the time long instead of shortJob.
	long      time.Duration
	longEvery int
	timeout   time.Duration // ask timeout; default 5 s

	persistent bool // the bottleneck is a journal, which all hosts share
	popular    bool // each of a few persistent entities is a bottleneck: one append holds as many jobs as a host has slots
	workers    bool // troupe.Workers take the place of entities
	background bool // entities work in actor.Go
	relayed    bool // each job reaches its entity through an entity of another type
	tells      bool // nobody waits for an answer
	retries    int  // how often a client repeats a request that has failed
	flooded    bool // hosts have a memory limit, and one extra entity receives more tells than fit
	flaw       flaw
}

const shortJob = 80 * time.Millisecond

var workloads = []workload{
	{name: "users", entities: 10_000, frontCount: 4},
	{name: "journal", entities: 300, frontCount: 2, persistent: true},
	{name: "retries", entities: 30, frontCount: 2, persistent: true, retries: 2},
	{name: "popular", entities: hostCount, frontCount: 2, persistent: true, popular: true, slots: 8},
	{name: "tells", entities: 300, frontCount: 2, tells: true},
	{name: "relay", entities: 1000, frontCount: 2, relayed: true},
	{name: "flood", entities: 1000, frontCount: 2, flooded: true},
	{name: "long", entities: 1000, frontCount: 2, background: true, slots: 12, long: 12 * time.Second, longEvery: 25, timeout: 30 * time.Second},
	{name: "workers", entities: 1, frontCount: 2, workers: true, slots: 4, long: 1500 * time.Millisecond, longEvery: 25},
}

func (w workload) withDefaults() workload {
	w.slots, w.timeout = cmp.Or(w.slots, 2), cmp.Or(w.timeout, 5*time.Second)
	return w
}

// capacity returns how many jobs a second the first hosts can do.
func (w workload) capacity() float64 {
	mean := shortJob
	if w.longEvery > 0 {
		mean += (w.long - shortJob) / time.Duration(w.longEvery)
	}
	return float64(hostCount*w.slots) / mean.Seconds()
}

// draw returns the request with the given number. Long jobs occur at regular intervals, so that chance
// doesn't change the load much.
func (w workload) draw(number int, random *rand.Rand) *request {
	r := &request{entity: random.IntN(w.entities), work: shortJob}
	if w.longEvery > 0 && number%w.longEvery == 0 {
		r.work = w.long
	}
	return r
}

// flaw is a deliberate bug in the service, which shows that the matrix can fail. It affects every tenth job.
type flaw int

const (
	noFlaw flaw = iota
	ignoresJobs
	worksTwice
	onlyAnswers
	deniesWork // does the job, but reports it as not done
	ignoresBystanders
	sharesNoAppends // affects every job of a popular entity
)
