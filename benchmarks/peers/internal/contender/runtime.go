package contender

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

const (
	// Timeout limits each ask. It is long enough never to expire.
	Timeout = time.Minute
	// Text is the string in a one-way message between processes, which also holds a number.
	Text = "xxxxxxxxxxxxxxxx"
	// Askers is the number of goroutines in the workloads with concurrent asks.
	Askers = 64

	entities = 1000
)

// EntityGroup is the group of the workloads that ask entities.
const EntityGroup = "C2"

// Runtime is an actor runtime for Go. Its actors are counters: each counts its one-way messages,
// and answers a question with the sum of that count and the number in the question.
type Runtime interface {
	// Counter starts a counter in this process if host is empty. Otherwise it returns the counter
	// of the process at that address.
	Counter(host string) (Counter, error)
	// Uploader connects to the actor that answers payloads in the process at host.
	Uploader(host string) (Uploader, error)
	// Entities joins the cluster of the process at host, which starts a counter for each id that is
	// asked.
	Entities(host string) (AskEntity, error)
	// PingPong starts two actors that pass a number back and forth, beginning with 0, while the
	// first adds 1 to it each time. It returns the number once it has reached rounds.
	PingPong(rounds int) (int, error)
	// Spawn starts an actor, and sends it a message at which it calls greeted.Done. The function
	// stop returns when the actor has stopped.
	Spawn(greeted *sync.WaitGroup) (stop func() error, err error)
}

// Counter sends messages to one counting actor.
type Counter interface {
	// Ask sends a question with the number n, and blocks until the answer arrives.
	Ask(n int) (int, error)
	// Tell lets another actor send n one-way messages, and then a question with the number n. It
	// returns the answer.
	Tell(n int) (int, error)
}

// AskEntity is like [Counter.Ask], for the entity with the given id.
type AskEntity func(id string, n int) (int, error)

// Common returns the workloads of a group that all runtimes share. host is the address of the other
// process, which the groups that begin with L don't have.
//
// An id that ends with w is an ask with the runtime's own timeout. Troupe replaces the other asks
// with ones that use context.WithTimeout, whereas the peers have only one way to ask.
func Common(r Runtime, group, host string) (Workloads, error) {
	switch group {
	case "L4":
		return Workloads{"L4": Timed(func(rounds int) error { return Expect(rounds)(r.PingPong(rounds)) })}, nil
	case "L6":
		return Workloads{"L6": spawns(r)}, nil
	case EntityGroup:
		ask, err := r.Entities(host)
		call := ask.InTurn()
		return Workloads{"C2": Calls(1, call), "C2o": Calls(1, call), "C2cw": Calls(Askers, call)}, err
	case PayloadGroup:
		to, err := r.Uploader(host)
		return payloadWorkloads(to), err
	case "L1", "L5":
		host = ""
	}
	counter, err := r.Counter(host)
	if err != nil {
		return nil, err
	}
	call := func(i int) error { return Expect(i)(counter.Ask(i)) }
	return Workloads{
		"L1": tells(counter), "R1": tells(counter),
		"L5": Calls(1, call), "L5w": Calls(1, call), "L5cw": Calls(Askers, call), "R3w": Calls(Askers, call),
	}, nil
}

// Expect returns a function that checks the results of a call, which must have returned want.
func Expect(want int) func(got int, err error) error {
	return func(got int, err error) error {
		if err == nil && got != want {
			return fmt.Errorf("wrong result: %d instead of %d", got, want)
		}
		return err
	}
}

// EntityID returns the id of the entity that receives the call number i.
func EntityID(i int) string { return "e" + strconv.Itoa(i%entities) }

// InTurn returns a call for [Calls] that asks a thousand entities in turn, and checks the answers.
func (ask AskEntity) InTurn() func(i int) error {
	return func(i int) error { return Expect(i)(ask(EntityID(i), i)) }
}

// Timed returns a workload whose result is the time of do, divided by its number of operations.
func Timed(do func(operations int) error) Workload {
	return func(s Size) (compare.Figures, error) {
		begun := time.Now()
		err := do(s.Operations)
		return compare.Figures{"": time.Since(begun).Seconds() / float64(s.Operations)}, err
	}
}

// Calls returns a workload in which the given number of goroutines share the calls. A sample with a
// rate has a goroutine for each call instead, and its results are percentiles of their latency.
func Calls(callers int, call func(i int) error) Workload {
	closedLoop := Timed(func(n int) error {
		_, err := compare.Each(n, callers, call)
		return err
	})
	return func(s Size) (compare.Figures, error) {
		if s.Rate > 0 {
			return openLoop(s.Operations, s.Rate, sleepPrecisely, call)
		}
		return closedLoop(s)
	}
}

// tells returns a workload of one-way messages, which fails unless all of them arrive.
func tells(c Counter) Workload {
	told := 0
	return Timed(func(n int) error {
		told += n
		return Expect(told + n)(c.Tell(n))
	})
}

// spawns returns a workload that starts actors, and waits until each has handled a message. It then
// stops them without counting the time, so that each sample begins with the same heap.
func spawns(r Runtime) Workload {
	return func(s Size) (compare.Figures, error) {
		stops := make([]func() error, 0, s.Operations)
		figures, err := Timed(func(n int) error {
			var greeted sync.WaitGroup
			greeted.Add(n)
			for range n {
				stop, err := r.Spawn(&greeted)
				if err != nil {
					return err
				}
				stops = append(stops, stop)
			}
			greeted.Wait()
			return nil
		})(s)
		_, errStop := compare.Each(len(stops), Askers, func(i int) error { return stops[i]() })
		return figures, errors.Join(err, errStop)
	}
}
