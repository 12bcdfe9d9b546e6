package main

import (
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

type figures = compare.Figures

// These are the names of the implementations that are compared.
const (
	channels = "channels"
	queue    = "queue"
	product  = "troupe"
)

// messaging has one method for each kind of workload. It is implemented for the plain-goroutine
// baselines and for Troupe.
type messaging interface {
	oneWay(senders, pairs, n int) time.Duration
	pingPong(n int) time.Duration
	ask(s style, askers, n int) time.Duration
	idleBytes(n int) float64
}

// common returns a workload that calls run with the messaging of each contender.
func common(row compare.Row, run func(m messaging) figures) compare.Workload {
	w := compare.Workload{ID: row.ID, Rows: []compare.Row{row}, Contenders: []string{channels, queue, product}}
	w.Run = func(contender, _ string) (figures, error) {
		switch contender {
		case channels:
			return run(baseline{newChanBox}), nil
		case queue:
			return run(baseline{newQueueBox}), nil
		}
		p := newTroupe()
		defer p.stop()
		return run(p), nil
	}
	return w
}

// rate returns the throughput of n messages in the time d, in millions per second.
func rate(n int, d time.Duration) figures {
	return figures{"": float64(n) / d.Seconds() / 1e6}
}

// each returns the average time per message in nanoseconds, for n messages in the time d.
func each(n int, d time.Duration) figures {
	return figures{"": float64(d.Nanoseconds()) / float64(n)}
}

func sized(full, scale int) int { return max(full/scale, 1000) }

// workloads returns the benchmarks of local tells, asks and memory use (ids L1 to L6), with their
// sizes divided by scale. Only those with "tuned" in their id use code that is optimised for speed.
func workloads(scale int) []compare.Workload {
	million, ten := sized(1_000_000, scale), sized(10_000_000, scale)
	oneWay := func(id, what string, senders, pairs, n int) compare.Workload {
		return common(compare.Row{ID: id, What: what, Unit: "M/s", Higher: true},
			func(m messaging) figures { return rate(senders*pairs*n, m.oneWay(senders, pairs, n)) })
	}
	ask := func(id, what string, s style) compare.Workload {
		return common(compare.Row{ID: id, What: what, Unit: "ns"},
			func(m messaging) figures { return each(million/2, m.ask(s, 1, million/2)) })
	}
	return []compare.Workload{
		oneWay("L1", "1 sender → 1 actor", 1, 1, ten),
		oneWay("L2", "8 senders → 1 actor", 8, 1, million),
		oneWay("L3", "8 pairs, one way", 1, 8, million),
		common(compare.Row{ID: "L4", What: "ping-pong of one pair", Unit: "ns"},
			func(m messaging) figures { return each(million, m.pingPong(million)) }),
		ask("L5", "ask with a timeout", ordinary),
		ask("L5 tuned", "the same, context.Background", tuned),
		common(compare.Row{ID: "L5c", What: "64 concurrent askers", Unit: "M/s", Higher: true},
			func(m messaging) figures { return rate(million, m.ask(ordinary, 64, million)) }),
		common(compare.Row{ID: "L6", What: "heap and stack of an idle actor", Unit: "B"},
			func(m messaging) figures { return figures{"": m.idleBytes(million)} }),
	}
}
