package main

import "time"

// Contenders.
const (
	bare       = "baseline"
	product    = "troupe"
	protoActor = "protoactor"
)

// warmUp is how many messages are sent one way before the measurement, because the first
// messages on a connection cost more.
const warmUp = 1000

// text is the content of a measured message, after a number of 8 bytes.
var text = string(make([]byte, 16))

// workload is a row of the table.
type workload struct {
	id, what, unit string
	higher         bool    // higher figures are better
	target         float64 // for the ratio to the base
	base           string  // the contender that the product is compared with
	measure        func(c exchanger) (float64, error)
}

// exchanger is one end of a connection to the other process.
type exchanger interface {
	// oneWay sends n messages, and returns the time until the last has arrived.
	oneWay(n int) (time.Duration, error)
	// rounds asks n questions, atOnce at a time, each from a separate asker or all from one.
	rounds(n, atOnce int, askers bool) (time.Duration, error)
}

// serve starts the answering end of a contender, and returns its address.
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

// run measures one contender, whose answering end is at addr.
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

// sizes divides the sizes of the workloads.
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
