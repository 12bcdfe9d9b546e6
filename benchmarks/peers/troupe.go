package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

// callers is the number of goroutines that send stored commands.
const callers = 256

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
	all, err := n.workloads(g, host)
	if err != nil {
		return err
	}
	return all.Serve(in, out)
}

// workloads returns the workloads of g: those that all Go runtimes share, and Troupe's own.
func (n *node) workloads(g group, host string) (contender.Workloads, error) {
	switch {
	case g == gapGroup:
		return contender.Workloads{string(gapGroup): n.rollCall}, nil
	case g.isStored():
		running := contender.Calls(callers, n.deposits(contender.EntityID))
		starting := contender.Calls(callers, n.deposits(func(int) string { return "n" + strconv.FormatInt(n.started.Add(1), 10) }))
		return contender.Workloads{"P": running, "Po": running, "Pc": starting}, nil
	}
	all, err := contender.Common(n, string(g), host)
	if err != nil {
		return nil, err
	}
	ofEntities := contender.AskEntity(func(id string, i int) (int, error) { return askWithContext(n.counters.Ref(id), i) }).InTurn()
	all["C2"], all["C2o"] = contender.Calls(1, ofEntities), contender.Calls(1, ofEntities)
	all["L5"] = contender.Calls(1, func(i int) error { return contender.Expect(i)(askWithContext(n.counter, i)) })
	all["L5t"], all[bareChannelID] = contender.Timed(n.asksFromActor), contender.Timed(asksOverChannel)
	return all, nil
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
	err := n.Register(counter.Register, registerPayloads, troupe.Named[deposit]("deposit"), troupe.Named[deposited]("deposited"))
	switch {
	case err != nil:
	case g.isStored():
		config := troupe.EntityConfig[int, deposit]{Sharding: sharding.Config[deposit]{Role: "host"}}
		n.accounts, err = troupe.EventSourced(n.Node, "account", account{}, config)
	case g == contender.EntityGroup || g == gapGroup:
		create := func(*troupe.Entity) actor.Receiver[any] { return counter.New() }
		n.counters, err = troupe.Sharded(n.Node, "counter", create, sharding.Config[any]{Role: "host"})
	case g == contender.PayloadGroup:
		_, err = actor.SpawnTyped(n.System(), "checker", newChecker)
	default:
		n.counter, err = actor.SpawnTyped(n.System(), "counter", counter.New)
	}
	return err
}

// asksFromActor lets a new actor ask the counter the given number of times without blocking. The
// callback of each ask begins the next one, as in Pekko's chain of futures. Each ask has the
// system's default timeout, which also bounds the wait for the result.
func (n *node) asksFromActor(asks int) error {
	done := make(chan error, 1)
	asker, err := n.spawn(func(ctx *actor.Context) {
		asked := 0
		var next func(counter.Answer, error)
		next = func(answer counter.Answer, err error) {
			if err := contender.Expect(asked)(answer.N, err); err != nil || asked == asks {
				done <- err
				return
			}
			asked++
			actor.CallThen(ctx, n.counter, counter.Question{N: asked}, next)
		}
		next(counter.Answer{}, nil)
	})
	if err != nil {
		return err
	}
	asker.Tell(counter.Tick{})
	return <-done
}

// deposits returns a call that stores a deposit in the account whose id is idOf(i).
func (n *node) deposits(idOf func(i int) string) func(i int) error {
	return func(i int) error {
		ctx, cancel := askContext()
		defer cancel()
		balance, err := actor.Call(ctx, n.accounts.Ref(idOf(i)), deposit{Amount: 1, Text: n.memo})
		if err == nil && balance.N < 1 {
			return fmt.Errorf("wrong result: a balance of %d after a deposit", balance.N)
		}
		return err
	}
}

// rollCall asks the given number of entities until each has replied, and reports how many have
// started since the previous call. It increments each entity's in-memory counter, so a counter of
// zero identifies a newly started entity.
func (n *node) rollCall(entities contender.Size) (compare.Figures, error) {
	var started atomic.Int64
	_, err := compare.Each(entities.Operations, entities.Operations, func(i int) error {
		entity := n.counters.Ref(contender.EntityID(i))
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
