package main

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// figures are the results of one run of a workload: the main figure has the name "", the
// others have names.
type figures = compare.Figures

// workload is one measurement, for several contenders that take turns.
type workload struct {
	id, what, unit string
	higher         bool    // higher figures are better
	target         float64 // for the ratio product : baseline; 0: none
	// contenders are compared with each other. If the workload has a baseline, they are
	// the baselines and the product; otherwise the others are compared with the first.
	contenders []string
	run        func(contender string) figures
}

// The contenders of a workload with a baseline.
const (
	channels = "channels"
	queue    = "queue"
	product  = "troupe"
	// protoActor takes part only in a build with the tag protoactor.
	protoActor = "protoactor"
)

func (w workload) hasBaseline() bool { return slices.Contains(w.contenders, channels) }

// family returns the first word of the id, by which -only selects workloads.
func (w workload) family() string {
	first, _, _ := strings.Cut(w.id, " ")
	return first
}

// messaging has the workloads that the baselines, the product and other runtimes all implement.
type messaging interface {
	oneWay(s style, senders, pairs, n int) time.Duration
	pingPong(s style, pairs, n int) time.Duration
	ask(s style, askers, n int) time.Duration
	spawn(n int) (spawn time.Duration, bytes float64, stop time.Duration)
}

// common completes a workload that all contenders implement.
func common(w workload, run func(m messaging) figures) workload {
	w.contenders = append([]string{channels, queue, product}, otherRuntimes()...)
	w.run = func(contender string) figures {
		switch contender {
		case channels:
			return run(baseline{newChanBox})
		case queue:
			return run(baseline{newQueueBox})
		case protoActor:
			return run(newProtoActor())
		}
		p := newTroupe(actor.Config{})
		defer p.stop()
		return run(p)
	}
	return w
}

// rate returns millions of messages a second.
func rate(n int, d time.Duration) figures {
	return figures{"": float64(n) / d.Seconds() / 1e6}
}

// each returns nanoseconds for each message.
func each(n int, d time.Duration) figures {
	return figures{"": float64(d.Nanoseconds()) / float64(n)}
}

func workloads(scale int) []workload {
	return slices.Concat(tellsAndAsks(scale), costs(scale))
}

func sized(full, scale int) int { return max(full/scale, 1000) }

// tellsAndAsks are the workloads L1 to L6. A row without a label is ordinary code.
func tellsAndAsks(scale int) []workload {
	million, ten := sized(1_000_000, scale), sized(10_000_000, scale)
	oneWay := func(id, what string, target float64, s style, senders, pairs, n int) workload {
		return common(workload{id: id, what: what, unit: "M/s", higher: true, target: target},
			func(m messaging) figures { return rate(senders*pairs*n, m.oneWay(s, senders, pairs, n)) })
	}
	pingPong := func(id, what string, target float64, s style) workload {
		return common(workload{id: id, what: what, unit: "ns", target: target},
			func(m messaging) figures { return each(million, m.pingPong(s, 1, million)) })
	}
	ask := func(id, what string, target float64, s style) workload {
		return common(workload{id: id, what: what, unit: "ns", target: target},
			func(m messaging) figures { return each(million/2, m.ask(s, 1, million/2)) })
	}
	askers := func(id, what string, target float64, s style) workload {
		return common(workload{id: id, what: what, unit: "M/s", higher: true, target: target},
			func(m messaging) figures { return rate(million, m.ask(s, 64, million)) })
	}
	const reused, background = "the same, one message reused", "the same, context.Background"
	return []workload{
		oneWay("L1", "1 sender → 1 actor", 0.75, ordinary, 1, 1, ten),
		oneWay("L1 tuned", reused, 0, tuned, 1, 1, ten),
		oneWay("L2", "8 senders → 1 actor", 0.75, ordinary, 8, 1, million),
		oneWay("L2 tuned", reused, 0, tuned, 8, 1, million),
		oneWay("L3", "8 pairs, one way", 0.9, ordinary, 1, 8, million),
		common(workload{id: "L3pp", what: "8 pairs, ping-pong", unit: "M/s", higher: true, target: 2},
			func(m messaging) figures { return rate(16*(million/4), m.pingPong(ordinary, 8, million/4)) }),
		pingPong("L4", "ping-pong of one pair", 0.4, ordinary),
		pingPong("L4 tuned", reused, 0, tuned),
		ask("L5", "ask with a timeout", 1.5, ordinary),
		ask("L5 tuned", background, 1.5, tuned),
		contextCost(million / 2),
		askers("L5c", "64 concurrent askers", 0.65, ordinary),
		askers("L5c tuned", background, 0.65, tuned),
		common(workload{id: "L6 spawn", what: "start actors that stay", unit: "ns", target: 0.4},
			func(m messaging) figures { return spawned(million)(m.spawn(million)) }),
	}
}

// contextCost is the workload L5x, which separates the cost of making a context from the cost of
// waiting for it.
func contextCost(n int) workload {
	names, styles := []string{"context.Background", "timeout unused", "timeout passed"}, []style{tuned, unusedContext, ordinary}
	return workload{id: "L5x", what: "ask", unit: "ns", contenders: names,
		run: func(contender string) figures {
			p := newTroupe(actor.Config{})
			defer p.stop()
			return each(n, p.ask(styles[slices.Index(names, contender)], 1, n))
		}}
}

// spawned returns a function that makes the three figures of L6.
func spawned(n int) func(spawn time.Duration, bytes float64, stop time.Duration) figures {
	return func(spawn time.Duration, bytes float64, stop time.Duration) figures {
		return figures{"": each(n, spawn)[""], "bytes": bytes, "stop": each(n, stop)[""]}
	}
}
