package simtest

import (
	"maps"
	"math"
	"reflect"
	"slices"
	"time"
)

// shrinker minimises a failing run by delta debugging. It reruns the seed with some operations or
// faults omitted, and keeps each omission with which the run still fails in the same way.
type shrinker struct {
	s     *scenario
	best  *outcome
	end   time.Time
	tried map[string]bool // plans already run, keyed by their command-line flags
	gains int
}

// shrink returns the smallest failing run that it finds within the budget, which may be the given one.
func (s *scenario) shrink(failed *outcome) *outcome {
	k := &shrinker{s: s, best: failed, end: time.Now().Add(s.budget), tried: map[string]bool{failed.plan.flags(): true}}
	// Remove large chunks of every kind before trying small ones, because each success makes the
	// later runs shorter.
	for _, pieces := range []int{4, 16, math.MaxInt} {
		for gains := -1; gains != k.gains; {
			gains = k.gains
			k.shorten()
			reduce(k, pieces, func(u *usage) []injection { return u.faults }, func(p *plan, keep []injection) { p.faults = keep })
			k.resize()
			reduce(k, pieces, func(u *usage) []operationID { return u.operations }, func(p *plan, keep []operationID) { p.operations = keep })
			reduce(k, pieces, func(u *usage) []mishap { return u.mishaps }, func(p *plan, keep []mishap) { p.mishaps = keep })
			k.calm()
			k.trim()
		}
	}
	return k.best
}

// try applies change to a copy of the smallest failing plan so far, and runs it. If the run fails
// in the same way, try makes it the new best run and returns true.
func (k *shrinker) try(change func(p *plan)) bool {
	p := k.best.plan
	change(&p)
	if k.tried[p.flags()] || k.over() {
		return false
	}
	k.tried[p.flags()] = true
	k.s.progress.shrinking(k.best.seed, k.best.w.used.events())
	o := k.s.play(take{seed: k.best.seed, plan: p})
	if o.hang != "" {
		k.end = time.Time{} // each hang costs seconds, and leaves goroutines behind
		return false
	}
	if !o.v.failed || o.v.identity != k.best.v.identity {
		return false
	}
	k.best = o
	k.gains++
	return true
}

func (k *shrinker) over() bool { return !time.Now().Before(k.end) }

// reduce tries to remove consecutive chunks from one list of operations or faults. It starts with
// the whole list, and halves the chunk size until it is less than 1/pieces of the list. used reads
// the list from a run, and set stores it in a plan.
func reduce[T any](k *shrinker, pieces int, used func(*usage) []T, set func(*plan, []T)) {
	items := func() []T { return used(&k.best.w.used) }
	for size := len(items()); size > 0 && size >= len(items())/pieces && !k.over(); size = min(size/2, len(items())) {
		for end := len(items()); end > 0 && !k.over(); end = min(end-size, len(items())) {
			// The list must not be nil, because a nil list in a plan means that nothing is omitted.
			rest := append(append([]T{}, items()[:max(0, end-size)]...), items()[end:]...)
			k.try(func(p *plan) { set(p, rest) })
		}
	}
}

// until returns the offset at which Chaos and Load stop in the smallest failing run so far.
func (k *shrinker) until() time.Duration {
	if until := k.best.plan.until; until > 0 {
		return until
	}
	return k.best.w.used.span
}

// shorten repeatedly halves the duration of Chaos and Load, as long as the run still fails in the
// same way.
func (k *shrinker) shorten() {
	for {
		from := k.best.plan.from
		half := (k.until() - from) / 2
		if half < time.Second || !k.try(func(p *plan) { p.until = brief(from + half) }) {
			return
		}
	}
}

// trim removes the idle time before the first and after the last operation or fault.
func (k *shrinker) trim() {
	if u := &k.best.w.used; len(u.operations)+len(u.faults) == 0 {
		return
	}
	for _, margin := range []time.Duration{time.Second, 5 * time.Second, 20 * time.Second} {
		until := (k.best.w.used.last + margin).Truncate(time.Second) + time.Second
		if until >= k.until() || k.try(func(p *plan) { p.until = until }) {
			break
		}
	}
	u := &k.best.w.used
	if from := u.first.Truncate(time.Second); from > k.best.plan.from {
		k.try(func(p *plan) { p.from, p.faults = from, append([]injection{}, u.faults...) })
	}
}

// resize tries smaller values for each quantity that the script obtains from [World.Size], such as
// the number of nodes.
func (k *shrinker) resize() {
	for _, name := range slices.Sorted(maps.Keys(k.best.w.used.sizes)) {
		now := k.best.w.used.sizes[name]
		for _, n := range []int{1, 2, 3, now / 2, now - 1} {
			if n >= 1 && n < now && k.try(func(p *plan) {
				sizes := map[string]int{}
				maps.Copy(sizes, p.sizes)
				sizes[name], p.sizes = n, sizes
			}) {
				break
			}
		}
	}
}

// calm tries to turn off the [Swarm] settings whose effects can't be removed one by one, such as
// stalls and clock skew. It first tries all of them together, and then each separately.
func (k *shrinker) calm() {
	swarm := reflect.ValueOf(k.best.w.drawn)
	on := slices.DeleteFunc([]string{"Stall", "Split", "SkewMax", "DiskSlow", "DiskBreak", "Stale", "Linger",
		"Rate", "Connections", "MemoryLimit", "MailboxMax", "MessageMax", "ProofOfDeath", "Proxied"},
		func(name string) bool { return swarm.FieldByName(name).IsZero() })
	if len(on) == 0 || k.try(func(p *plan) { p.off = slices.Concat(p.off, on) }) {
		return
	}
	for _, name := range on {
		k.try(func(p *plan) { p.off = slices.Concat(p.off, []string{name}) })
	}
}

// without returns s with the named fields set to zero.
func (s Swarm) without(names []string) Swarm {
	v := reflect.ValueOf(&s).Elem()
	for _, name := range names {
		if f := v.FieldByName(name); f.IsValid() {
			f.SetZero()
		}
	}
	return s
}
