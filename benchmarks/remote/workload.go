package main

import "time"

// These are the names of the implementations that are compared.
const (
	bare       = "baseline"
	product    = "troupe"
	protoActor = "protoactor"
)

// warmUp is how many messages are sent one way before the measurement, because the first
// messages on a connection cost more.
const warmUp = 1000

// text is the 16-byte string that each one-way message carries in addition to an 8-byte number.
var text = string(make([]byte, 16))

// workload describes one benchmark, which produces one row of the results table.
type workload struct {
	id, what, unit string
	higher         bool    // higher figures are better
	target         float64 // goal for Troupe's result divided by the baseline's
	base           string  // name of the implementation that Troupe is compared with
	measure        func(c exchanger) (float64, error)
}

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
	switch contender {
	case bare:
		return serveBaseline()
	case protoActor:
		return serveProtoActor()
	}
	return serveTroupe()
}

func dial(contender, addr string) (exchanger, error) {
	switch contender {
	case bare:
		return dialBaseline(addr)
	case protoActor:
		return dialProtoActor(addr)
	}
	return dialTroupe(addr)
}

// run measures w with the implementation named contender, whose server listens at addr.
func (w workload) run(contender, addr string) (float64, error) {
	c, err := dial(contender, addr)
	if err != nil {
		return 0, err
	}
	if _, err := c.oneWay(warmUp); err != nil {
		return 0, err
	}
	return w.measure(c)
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

func workloads(s sizes) []workload {
	all := []workload{
		{id: "R1", what: "one way, 24 bytes", unit: "M/s", higher: true, target: 0.18, base: bare, measure: s.oneWay(6_000_000)},
		{id: "R2", what: "round trip", unit: "µs", target: 1.6, base: bare, measure: s.rounds(20_000, 1, false)},
		{id: "R3", what: "asks, 64 askers", unit: "k/s", higher: true, target: 0.28, base: bare, measure: s.rounds(300_000, 64, true)},
	}
	for _, other := range otherRuntimes() {
		all = append(all,
			workload{id: "X1", what: "one way, 24 bytes", unit: "M/s", higher: true, base: other, measure: s.oneWay(3_000_000)},
			workload{id: "X2", what: "one ask at a time", unit: "µs", base: other, measure: s.rounds(20_000, 1, true)},
			workload{id: "X3", what: "asks, 64 askers", unit: "k/s", higher: true, base: other, measure: s.rounds(300_000, 64, true)})
	}
	return all
}
