package loadshed

import "time"

// Report describes a group of actors that is refusing asks.
type Report struct {
	Name  string // of the entity type, or the Go type of other actors
	Place Place  // where their work waits
	Class string // a declared class whose asks are refused, or empty
	// Demand is the ratio of the asks that need the bottleneck to those that are admitted. It is above 1.
	Demand float64
	// Scales says that more nodes would add capacity, unless the work waits for something that all nodes share.
	Scales bool
}

// tallyPeriod is the length of a period of a tally. A report ends at most two periods after the last refusal.
const tallyPeriod = 5 * time.Second

// tally counts the verdicts of the current period and the period before.
type tally struct {
	began             time.Time
	admitted, refused [2]int
	place             Place
	actor             uint64 // has had a refusal in the current period
	several           [2]bool
}

func (t *tally) advance(now time.Time) {
	switch passed := now.Sub(t.began); {
	case passed >= 2*tallyPeriod:
		*t = tally{began: now}
	case passed >= tallyPeriod:
		t.began = t.began.Add(tallyPeriod)
		t.admitted, t.refused, t.several = [2]int{0, t.admitted[0]}, [2]int{0, t.refused[0]}, [2]bool{false, t.several[0]}
	}
}

func (t *tally) admit(now time.Time) {
	t.advance(now)
	t.admitted[0]++
}

// refuse counts a refusal. actor is 0 for an entity that hasn't started, of which there may be any number.
func (t *tally) refuse(now time.Time, actor uint64, p Place) {
	t.advance(now)
	t.several[0] = t.several[0] || actor == 0 || t.refused[0] > 0 && actor != t.actor
	t.actor, t.place = actor, p
	t.refused[0]++
}

// reports returns a report for each place that has recently caused refusals.
func (g *Gate) reports(now time.Time) (all []Report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var sums [places]struct {
		admitted, refused int
		several           bool
		class             string
	}
	add := func(t *tally, class string) {
		t.advance(now)
		if refused := t.refused[0] + t.refused[1]; refused > 0 {
			sum := &sums[t.place]
			sum.admitted, sum.refused = sum.admitted+t.admitted[0]+t.admitted[1], sum.refused+refused
			sum.several = sum.several || t.several[0] || t.several[1]
			sum.class = max(sum.class, class)
		}
	}
	add(&g.mailbox, "")
	add(&g.fixed, g.atLimit)
	for _, in := range g.groups.all() {
		for _, c := range in.classes {
			add(&c.tally, in.name)
		}
	}
	for p, sum := range sums {
		if sum.refused > 0 {
			demand := 1 + float64(sum.refused)/float64(max(sum.admitted, 1))
			all = append(all, Report{Name: g.name, Place: Place(p), Class: sum.class, Demand: demand, Scales: sum.several && g.scales(Place(p))})
		}
	}
	return all
}

// scales reports whether more nodes relieve several actors whose work waits in a place.
func (g *Gate) scales(p Place) bool {
	if p == InMailbox {
		return !g.entities // an entity handles one message at a time on any node; workers can be added
	}
	return !p.isStore() && p != AtLimit
}
