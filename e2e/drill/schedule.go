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

// Seed returns the seed of a run, and logs it.
func Seed(t *testing.T) uint64 {
	seed := *seedFlag
	if seed == 0 {
		seed = 1 + rand.Uint64N(1e9)
	}
	t.Logf("-drill.seed %d", seed)
	return seed
}

// Fault is a kind of fault.
type Fault struct {
	Name string
	// Times is how often the fault occurs in a round. A fault that is selected by name occurs at least once.
	Times int
	// Inject causes the fault. It returns the repair, or nil.
	Inject func(*Episode) (repair func())
	// Hold returns when the repair is due. Nil means at once.
	Hold func(*Episode)
}

// Episode is one occurrence of a fault.
type Episode struct {
	Fault string
	// N is the number of earlier episodes of this fault.
	N int
	// Victim and Others are the nodes in a random order.
	Victim string
	Others []string

	Began, Repaired time.Time
}

// Schedule injects faults in rounds. Each fault is repaired, and has been recovered from, before the next fault begins.
type Schedule struct {
	Nodes  []string
	Faults []Fault
	// Only selects faults by their names, with commas. Default: the flag -drill.faults.
	Only string
	// For is how long further faults begin. The first round always completes.
	For time.Duration
	// InOrder keeps the order of Faults. Otherwise each round is shuffled.
	InOrder bool
	// Rand draws the order and the victims. Default: a source with the result of [Seed].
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

// round returns the selected faults, each as often as it occurs.
func (s Schedule) round() (round []Fault, _ error) {
	s.Only = cmp.Or(s.Only, *faultsFlag)
	var known []string
	for _, f := range s.Faults {
		known = append(known, f.Name)
		if s.Only == "" {
			round = append(round, slices.Repeat([]Fault{f}, f.Times)...)
		}
	}
	for _, name := range strings.Fields(strings.ReplaceAll(s.Only, ",", " ")) {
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
