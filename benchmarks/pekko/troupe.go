package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

const (
	entities = 1000
	callers  = 256
)

type (
	deposit struct {
		actor.MessageOf[deposit]
		actor.Returns[counter.Answer]
		Amount int
		Text   string
	}
	deposited struct {
		Amount int
		Text   string
	}
)

type account struct {
	persistence.Effects[int, deposited]
}

func (a account) Decide(_ int, d deposit) persistence.Effect[int, deposited] {
	return persistence.ReplyWith(a.Persist(deposited{d.Amount, d.Text}), d, func(balance int) counter.Answer { return counter.Answer{N: balance} })
}

func (account) Evolve(balance int, e deposited) int { return balance + e.Amount }

// node holds the state of one process on the Troupe side of the benchmark.
type node struct {
	*troupe.Node
	counter  actor.Ref[any]
	counters *troupe.Entities[any]
	accounts *troupe.Entities[deposit]
	started  atomic.Int64 // counter that gives each new account a unique id
	memo     string
}

func runTroupe(args []string) error {
	if len(args) != 3 {
		return fmt.Errorf("this program takes flags only, not %q", args)
	}
	role, g, where := args[0], group(args[1]), args[2]
	if g.isSavina() {
		return takeSavinaSamples(os.Stdin, os.Stdout)
	}
	return withNode(g, role, where, func(n *node) error {
		if role == "host" {
			compare.Serve(n.Cluster().Self().Addr)
			return nil
		}
		return n.takeSamples(g, where, os.Stdin, os.Stdout)
	})
}

// takeSamples runs the workloads of g that in requests, and writes their results to out.
func (n *node) takeSamples(g group, host string, in io.Reader, out io.Writer) error {
	operations := n.operations(g, host)
	return serveSamples(in, out, func(w workload) (compare.Figures, error) { return n.sample(w, operations) })
}

// serveSamples is the main loop of the load-generating process. For each line of in, it calls
// sample with the named workload, and writes the results to out as JSON.
func serveSamples(in io.Reader, out io.Writer, sample func(workload) (compare.Figures, error)) error {
	fmt.Fprintln(out, "ready")
	for orders := bufio.NewScanner(in); orders.Scan(); {
		var w workload
		if _, err := fmt.Sscan(orders.Text(), &w.id, &w.operations, &w.rate); err != nil {
			return fmt.Errorf("input %q: %w", orders.Text(), err)
		}
		figures, err := sample(w)
		if err != nil {
			return err
		}
		if err := json.NewEncoder(out).Encode(figures); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) sample(w workload, operations func(id string, n int) error) (compare.Figures, error) {
	if w.id == string(gapGroup) {
		return n.rollCall(w.operations)
	}
	if w.rate > 0 {
		return openLoop(w.operations, w.rate, sleepPrecisely, func(i int) error { return n.call(w.id, i) })
	}
	begun := time.Now()
	err := operations(w.id, w.operations)
	return compare.Figures{"": time.Since(begun).Seconds() / float64(w.operations)}, err
}

// withNode starts a node with default settings, calls use once the node is Up, and then stops the
// node.
func withNode(g group, role, where string, use func(*node) error) error {
	args := []string{"-listen", "127.0.0.1:0", "-log", "error", "-http", "none", "-management", "none", "-roles", role}
	switch {
	case role == "host" && g.isStored():
		args = append(args, "-data", where)
	case role == "host" && (g != gapGroup || where == noSeed) || g.isLocal():
		args = append(args, "-data", "none")
	default:
		args = append(args, "-data", "none", "-seeds", where)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	up, ended := make(chan *node, 1), make(chan error, 1)
	go func() {
		options := troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Args: args}
		ended <- troupe.Run(ctx, "bench", options, func(started *troupe.Node) error {
			n := &node{Node: started, memo: strings.Repeat("x", 100)}
			return errors.Join(n.declare(g), n.OnUp(func(context.Context) error { up <- n; return nil }))
		})
	}()
	select {
	case err := <-ended:
		return err
	case n := <-up:
		err := use(n)
		stop()
		return errors.Join(err, <-ended)
	}
}

func (n *node) declare(g group) error {
	err := n.Register(counter.Register, troupe.Named[deposit]("deposit"), troupe.Named[deposited]("deposited"))
	switch {
	case err != nil:
	case g.isStored():
		config := troupe.EntityConfig[int, deposit]{Sharding: sharding.Config[deposit]{Role: "host"}}
		n.accounts, err = troupe.EventSourced(n.Node, "account", account{}, config)
	case g == "C2" || g == gapGroup:
		create := func(*troupe.Entity) actor.Receiver[any] { return counter.New() }
		n.counters, err = troupe.Sharded(n.Node, "counter", create, sharding.Config[any]{Role: "host"})
	default:
		n.counter, err = actor.SpawnTyped(n.System(), "counter", counter.New)
	}
	return err
}

// operations returns a function that performs a given number of operations of a workload in g. It
// runs a closed loop: each sender starts an operation when its previous one has finished.
func (n *node) operations(g group, host string) func(id string, operations int) error {
	switch g {
	case "L1":
		return n.tells(n.counter.PID(), func(i int) any { return counter.Tick{N: i} })
	case "R1":
		text := strings.Repeat("x", 16)
		return n.tells(n.System().RefAt(host, "/user/counter"), func(i int) any { return counter.Note{N: int64(i), Text: text} })
	case "L4":
		return func(_ string, rounds int) error { return counter.PingPong(n.System(), rounds) }
	}
	atOnce := 1
	if g.isStored() {
		atOnce = callers
	}
	return func(id string, operations int) error {
		switch id {
		case "L5t":
			return n.asksFromActor(operations)
		case bareChannelID:
			return asksOverChannel(operations)
		}
		_, err := compare.Each(operations, atOnce, func(i int) error { return n.call(id, i) })
		return err
	}
}

// asksFromActor lets a new actor ask the counter the given number of times without blocking. The
// callback of each ask begins the next one, as in Pekko's chain of futures. Each ask has the
// system's default timeout, which also bounds the wait for the result.
func (n *node) asksFromActor(asks int) error {
	done := make(chan error, 1)
	asker, err := n.spawn(func(ctx *actor.Context) {
		left := asks
		var next func(counter.Answer, error)
		next = func(_ counter.Answer, err error) {
			if err != nil || left == 0 {
				done <- err
				return
			}
			left--
			actor.CallThen(ctx, n.counter, counter.Question{N: left}, next)
		}
		next(counter.Answer{}, nil)
	})
	if err != nil {
		return err
	}
	asker.Tell(counter.Tick{})
	return <-done
}

// call performs the i-th ask of the workload with the given id.
func (n *node) call(id string, i int) (err error) {
	ctx, cancel := askContext()
	defer cancel()
	switch id {
	case "L5":
		_, err = actor.Call(ctx, n.counter, counter.Question{N: i})
	case "C2", "C2o":
		_, err = actor.Call(ctx, n.counters.Ref("e"+strconv.Itoa(i%entities)), counter.Question{N: i})
	case "Pc":
		_, err = actor.Call(ctx, n.accounts.Ref("n"+strconv.FormatInt(n.started.Add(1), 10)), deposit{Amount: 1, Text: n.memo})
	default:
		_, err = actor.Call(ctx, n.accounts.Ref("e"+strconv.Itoa(i%entities)), deposit{Amount: 1, Text: n.memo})
	}
	return err
}

// rollCall asks the given number of entities until each has replied, and reports how many have
// started since the previous call. It increments each entity's in-memory counter, so a counter of
// zero identifies a newly started entity.
func (n *node) rollCall(entities int) (compare.Figures, error) {
	var started atomic.Int64
	_, err := compare.Each(entities, entities, func(i int) error {
		entity := n.counters.Ref("e" + strconv.Itoa(i))
		ctx, cancel := askContext()
		defer cancel()
		answer, err := counter.FirstAnswer(ctx, entity, askEvery)
		if err != nil {
			return err
		}
		if answer.N == 0 {
			started.Add(1)
		}
		entity.Tell(counter.Note{})
		return nil
	})
	return compare.Figures{startedFigure: float64(started.Load())}, err
}

// askContext returns the context of one ask. It is an ordinary context with a timer, which the
// caller cancels afterwards, because most programs ask that way. actor.WithAskTimeout would be
// cheaper.
func askContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), time.Minute)
}

func (n *node) spawn(receive actor.Func) (actor.PID, error) {
	return n.System().Spawn("", func() actor.Actor { return receive })
}

// tells returns a workload function in which one actor sends the requested number of messages to
// receiver. The function returns an error unless all of them arrive.
func (n *node) tells(receiver actor.PID, message func(i int) any) func(string, int) error {
	sender, spawnErr := n.spawn(func(ctx *actor.Context) {
		for i := range ctx.Message().(counter.Question).N {
			ctx.Tell(receiver, message(i))
		}
		ctx.Forward(receiver)
	})
	told := 0
	return func(_ string, operations int) error {
		ctx, cancel := askContext()
		defer cancel()
		got, err := actor.Ask(ctx, sender, counter.Question{N: operations})
		told += operations
		if err == nil && got.N != told {
			err = fmt.Errorf("%d of %d messages have arrived", got.N, told)
		}
		return errors.Join(spawnErr, err)
	}
}
