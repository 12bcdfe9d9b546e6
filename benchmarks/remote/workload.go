package main

import (
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// These are the names of the implementations that are compared.
const (
	bare    = "baseline"
	product = "troupe"
)

// warmUp is how many messages are sent one way before the measurement, because the first
// messages on a connection cost more.
const warmUp = 1000

// text is the 16-byte string that each one-way message carries in addition to an 8-byte number.
var text = string(make([]byte, 16))

// exchanger is the client side of one of the compared implementations, connected to its server
// process.
type exchanger interface {
	// oneWay sends n messages, and returns the time until the last has arrived.
	oneWay(n int) (time.Duration, error)
	// rounds times n round trips, with atOnce of them in flight. If askers is true, each concurrent
	// request has its own asker; otherwise one sender pipelines them all.
	rounds(n, atOnce int, askers bool) (time.Duration, error)
}

// serve starts the server of the implementation named contender, and returns its address.
func serve(contender string) (string, error) {
	if contender == bare {
		return serveBaseline()
	}
	return serveTroupe()
}

func dial(contender, addr string) (exchanger, error) {
	if contender == bare {
		return dialBaseline(addr)
	}
	return dialTroupe(addr)
}

// versus returns a workload that compares Troupe with the baseline.
func versus(row compare.Row, measure func(exchanger) (float64, error)) compare.Workload {
	run := func(contender, addr string) (compare.Figures, error) {
		c, err := dial(contender, addr)
		if err != nil {
			return nil, err
		}
		if _, err := c.oneWay(warmUp); err != nil {
			return nil, err
		}
		figure, err := measure(c)
		return compare.Figures{"": figure}, err
	}
	return compare.Workload{ID: row.ID, Contenders: []string{bare, product}, Rows: []compare.Row{row}, Remote: true, Run: run}
}

// sizes is the divisor, from the flag -scale, by which workloads are shortened.
type sizes int

func (s sizes) of(full int) int { return max(full/int(s), 200) }

func (s sizes) oneWay(full int) func(exchanger) (float64, error) {
	n := s.of(full)
	return func(c exchanger) (float64, error) {
		d, err := c.oneWay(n)
		return float64(n) / d.Seconds() / 1e6, err
	}
}

func (s sizes) rounds(full, atOnce int, askers bool) func(exchanger) (float64, error) {
	n := s.of(full)
	return func(c exchanger) (float64, error) {
		d, err := c.rounds(n, atOnce, askers)
		if atOnce == 1 {
			return float64(d.Microseconds()) / float64(n), err
		}
		return float64(n) / d.Seconds() / 1e3, err
	}
}

func workloads(scale int) []compare.Workload {
	s := sizes(scale)
	return []compare.Workload{
		versus(compare.Row{ID: "R1", What: "one way, 24 bytes", Unit: "M/s", Higher: true}, s.oneWay(6_000_000)),
		versus(compare.Row{ID: "R2", What: "round trip", Unit: "µs"}, s.rounds(20_000, 1, false)),
		versus(compare.Row{ID: "R3", What: "asks, 64 askers", Unit: "k/s", Higher: true}, s.rounds(300_000, 64, true)),
	}
}
