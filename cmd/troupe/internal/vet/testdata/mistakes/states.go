package mistakes

import (
	"cmp"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

type defaults struct {
	Limit, Retries, total, last int
	Pause                       time.Duration
	Name                        string
	seen                        map[string]bool
}

func (d *defaults) complete()   { d.Name = cmp.Or(d.Name, "anonymous") }
func (d *defaults) add(n int)   { d.total = d.total + n }
func (d *defaults) set(n int)   { d.last = n }
func (d defaults) name() string { return d.Name }

func (d defaults) Receive(ctx *actor.Context, n int) {
	d.add(n) // want valuereceiver "the call of d.add"
	if d.seen == nil {
		d.seen = map[string]bool{} // want valuereceiver "the assignment to d.seen"
	}
	d.seen["x"] = true
	if n > 0 {
		d.set(n) // want valuereceiver "the call of d.set"
	} else {
		ctx.Reply(d.last + d.total)
	}

	d.complete()
	d.Limit = max(d.Limit, 1)
	d.Pause += time.Second
	for d.Retries > 0 {
		d.Retries--
	}
	ctx.After(d.Pause, d.name()[:d.Limit])
}

type (
	stock struct {
		Counts map[string]int
		Shelf  [4]int
		Total  int
		Lines  []line
	}
	stocks struct {
		persistence.Effects[stock, int]
	}
)

func (s *stock) counts() map[string]int { return s.Counts }
func (s *stock) detach()                { s.Counts = maps.Clone(s.Counts) }
func (s stock) isEmpty() bool           { return s.Total == 0 }

func (s *stock) put(name string) {
	if s.Counts == nil {
		s.Counts = map[string]int{}
	}
	s.Counts[name]++
}

func (s stock) find(name string) *line {
	for i := range s.Lines {
		if l := &s.Lines[i]; l.Quantity == len(name) {
			return l
		}
	}
	return nil
}

func (s stock) with(name string) stock {
	s.detach()
	s.put(name)
	return s
}

func (b stocks) Decide(s stock, name string) persistence.Effect[stock, int] {
	switch name {
	case "copy":
		s.detach()
		s.put(name)
		return b.Persist(len(s.Counts))
	case "put":
		s.put(name) // want decidestate "the call of s.put changes the state"
	case "getter":
		counts := s.counts()
		counts[name] = 1 // want decidestate "changes the state in Decide"
	case "pointer":
		s.find(name).Quantity++ // want decidestate "changes the state in Decide"
	case "first":
		if s.Counts == nil {
			s.Counts = map[string]int{}
			s.Counts[name] = 1
		}
		return b.Persist(len(s.Counts))
	case "with":
		return b.Persist(len(s.with(name).Counts))
	case "array":
		slices.Sort(s.Shelf[:])
		return b.Persist(s.Shelf[0])
	case "preview":
		s.Total--
		if s.isEmpty() {
			return b.Persist(0)
		}
	case "undo":
		s.Counts["trial"]++
		size := len(s.Counts)
		s.Counts["trial"]--
		return b.Persist(size)
	}
	return b.None()
}

func (stocks) Evolve(s stock, n int) stock { s.Total = n; return s }

type (
	// throttled has a behaviour for each entity.
	throttled struct {
		persistence.Effects[int, int]
		attempts int
	}
	timed struct {
		persistence.Effects[int, int]
		timer actor.TimerHandle
	}
)

func startThrottled(n *troupe.Node) {
	_, _ = troupe.EventSourcedFunc(n, "throttled", func(*troupe.Entity) *throttled { return &throttled{} })
}

func (b *throttled) Decide(_, n int) persistence.Effect[int, int] {
	b.attempts++
	return b.Persist(n)
}

func (*throttled) Evolve(_, n int) int { return n }

func (b *timed) arm(effect persistence.Effect[int, int]) persistence.Effect[int, int] {
	return effect.Then(func(ctx *actor.Context, n int) { b.timer = ctx.After(time.Second, n) })
}

func (b *timed) Decide(_, n int) persistence.Effect[int, int] { return b.arm(b.Persist(n)) }
func (*timed) Evolve(_, n int) int                            { return n }

type (
	change   interface{ applyTo(*game) }
	expired  struct{}
	noticing struct {
		persistence.Effects[game, change]
		client *http.Client
		audit  actor.Ref[string]
		clock  interface{ Now() time.Time }
	}
)

func (expired) applyTo(g *game) { g.At = time.Now() }

func shuffled(seed uint64) int { return rand.New(rand.NewPCG(seed, seed)).IntN(6) }
func logSince(began time.Time) { slog.Debug("evolved", "took", time.Since(began)) }

func (b noticing) post()                                              { _, _ = b.client.Get("http://localhost") }
func (b noticing) Decide(game, Tick) persistence.Effect[game, change] { return b.Persist(expired{}) }

func (b noticing) Evolve(g game, c change) game {
	c.applyTo(&g)                         // want evolvepure "time.Now through applyTo"
	b.post()                              // want evolvepure "b.client.Get through post, and every recovery repeats"
	b.audit.Tell("evolved")               // want evolvepure "make the call in Then"
	_ = os.WriteFile("audit", nil, 0o600) // want evolvepure "os.WriteFile"
	g.At = b.clock.Now()                  // want evolvepure "b.clock.Now"

	defer logSince(time.Now())
	if time.Since(g.At) > time.Hour {
		slog.Info("an old game")
	}
	g.Moves = shuffled(uint64(g.Moves)) + len(http.StatusText(g.Moves))
	return g
}

type ledger struct {
	totals, pending, frozen, taken map[string]int
	recent                         []int
	sink                           actor.Ref[Command]
}

func (l *ledger) scores() Scores       { return Scores{ByPlayer: l.view()} }
func (l *ledger) view() map[string]int { return l.totals }
func (l *ledger) snapshot() Scores     { return Scores{ByPlayer: maps.Clone(l.totals)} }
func (l *ledger) flush()               { l.sink.Tell(Scores{ByPlayer: l.pending}) }
func (l *ledger) renew()               { l.pending = map[string]int{} }
func (l *ledger) forget()              { l.totals = map[string]int{} }
func (l *ledger) unshare()             { l.frozen = maps.Clone(l.frozen) }
func (l *ledger) freeze(name string)   { l.frozen[name]++ }

func (l *ledger) take() Scores {
	all := l.taken
	l.taken = map[string]int{}
	return Scores{ByPlayer: all}
}

func publish(to actor.Ref[Command], latest []int)     { to.Tell(Scores{Latest: latest}) }
func publishCopy(to actor.Ref[Command], latest []int) { to.Tell(Scores{Latest: slices.Clone(latest)}) }

func (l *ledger) Receive(ctx *actor.Context, name string) {
	switch name {
	case "scores":
		ctx.Reply(l.scores()) // want sentmessage "shares l.totals with the sender"
	case "recent":
		publish(l.sink, l.recent) // want sentmessage "shares l.recent with the sender"
	case "forget":
		l.forget()
	case "copies":
		ctx.Reply(l.snapshot())
		publishCopy(l.sink, l.recent)
		l.sink.Tell(Scores{ByPlayer: l.frozen})
	case "timer":
		ctx.After(time.Second, l.recent)
		ctx.Tell(ctx.Self(), l.recent)
	case "take":
		ctx.Reply(l.take())
		l.taken[name]++
	case "flush":
		l.flush()
		l.renew()
		l.pending[name]++
	default:
		l.totals[name]++
		l.pending[name]++
		l.taken[name]++
		l.recent[0]++
		l.unshare()
		l.freeze(name)
	}
}

type reusing struct {
	batch []int
	sink  actor.Ref[[]int]
}

func (r *reusing) rewind() { r.batch = r.batch[:0] }

func (r *reusing) Receive(_ *actor.Context, n int) {
	r.batch = append(r.batch, n)
	if len(r.batch) == 10 {
		r.sink.Tell(r.batch) // want sentmessage "shares r.batch with the sender"
		r.rewind()
	}
}

func changesWhatIsNotInUse(to actor.Ref[[]int], full bool, done chan struct{}) {
	either, windows, lent := []int{0}, []int{0, 1, 2}, []int{0}
	if full {
		to.Tell(either)
	}
	if !full {
		either[0]++
	}
	to.Tell(windows[1:])
	windows[0]++
	to.Tell(lent)
	<-done
	lent[0]++
}
