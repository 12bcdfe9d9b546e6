package drill

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	seedFlag   = flag.Uint64("drill.seed", 1, "seed of the faults and their victims; 0 draws a new seed")
	faultsFlag = flag.String("drill.faults", "", "kinds of fault, with commas (default: those of the workload)")
)

// Seed logs and returns the value of -drill.seed, or a random seed if that flag is 0.
func Seed(t *testing.T) uint64 {
	seed := *seedFlag
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	t.Logf("-drill.seed %d", seed)
	return seed
}

// Fault describes one kind of failure that a [Schedule] can inject, and how to repair it.
type Fault struct {
	Name string
	// Times is the number of times that the fault is injected in each round of a [Schedule]. A
	// fault that is selected by name is injected at least once.
	Times int
	// Inject causes the fault. It returns a function that undoes the fault, or nil if none is
	// needed.
	Inject func(*Episode) (repair func())
	// Hold blocks for as long as the fault should last. If it is nil, the fault is repaired
	// immediately.
	Hold func(*Episode)
}

// Episode is one occurrence of a fault.
type Episode struct {
	Fault string
	// N is the number of times that this kind of fault has been injected before.
	N int
	// Victim is the randomly chosen node that the fault targets. Others lists the remaining nodes
	// in random order.
	Victim string
	Others []string

	Began, Repaired time.Time
}

// Schedule injects faults in rounds, each of which includes every selected fault. Faults don't
// overlap: the next one begins only after the previous one is repaired and Recover has returned.
type Schedule struct {
	Nodes  []string
	Faults []Fault
	// Only is a comma-separated list of the names of the faults to inject. Default: the flag
	// -drill.faults.
	Only string
	// For is how long the schedule keeps injecting new faults. The first round of faults always
	// completes, even if it takes longer.
	For time.Duration
	// InOrder injects the faults in the order in which they are listed. Otherwise they are shuffled
	// for each round.
	InOrder bool
	// Rand chooses the order of the faults and the nodes that they target. Default: a generator
	// seeded with [Seed].
	Rand *rand.Rand
	// Before is called before each fault, and Recover after each repair. Both may be nil.
	Before  func()
	Recover func(*Episode)
}

// Run runs the schedule on the test's goroutine.
func (s Schedule) Run(t *testing.T) {
	t.Helper()
	round, err := s.round()
	if err != nil {
		t.Fatal("-drill.faults: ", err)
	}
	if s.Rand == nil {
		s.Rand = rand.New(rand.NewPCG(Seed(t), 1))
	}
	counts := map[string]int{}
	for began, i := time.Now(), 0; len(round) > 0 && (i < len(round) || time.Since(began) < s.For); i++ {
		if i%len(round) == 0 && !s.InOrder {
			shuffle(s.Rand, round)
		}
		f := round[i%len(round)]
		s.runEpisode(t, f, counts[f.Name])
		counts[f.Name]++
	}
}

// round returns the faults to inject in one round, with each selected fault repeated according to
// [Fault.Times].
func (s Schedule) round() (round []Fault, _ error) {
	s.Only = cmp.Or(s.Only, *faultsFlag)
	var known []string
	for _, f := range s.Faults {
		known = append(known, f.Name)
		if s.Only == "" {
			round = append(round, slices.Repeat([]Fault{f}, f.Times)...)
		}
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(s.Only, ",", " ")) {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("there is no fault %q: want some of %s", name, strings.Join(known, ", "))
		}
		round = append(round, slices.Repeat(s.Faults[i:i+1], max(s.Faults[i].Times, 1))...)
	}
	return round, nil
}

func (s Schedule) runEpisode(t *testing.T, f Fault, n int) {
	if s.Before != nil {
		s.Before()
	}
	e := &Episode{Fault: f.Name, N: n, Began: time.Now()}
	if nodes := slices.Clone(s.Nodes); len(nodes) > 0 {
		shuffle(s.Rand, nodes)
		e.Victim, e.Others = nodes[0], nodes[1:]
	}
	t.Logf("%s %s %s", e.Began.Format(time.TimeOnly), f.Name, e.Victim)
	repair := f.Inject(e)
	if f.Hold != nil {
		f.Hold(e)
	}
	e.Repaired = time.Now()
	if repair != nil {
		repair()
	}
	if s.Recover != nil {
		s.Recover(e)
	}
}

func shuffle[T any](random *rand.Rand, all []T) {
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
}
