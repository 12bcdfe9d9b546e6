// Command work-pulling shares jobs among three worker processes and kills one of them.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/remote"
)

// worker does jobs, one after the other.
type worker struct {
	name string
	jobs actor.PID
}

// PreStart registers the worker with the producer. With a window of 1, the worker receives one job
// at a time, so no job queues here while another worker is idle.
func (w *worker) PreStart(ctx *actor.Context) error {
	consumer, err := delivery.Consume[int](ctx, w.jobs, delivery.ConsumerConfig{Window: 1})
	ctx.Watch(consumer)
	return err
}

// Receive does a job and confirms it.
func (w *worker) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case delivery.Delivery[int]:
		time.Sleep(50 * time.Millisecond) // simulates work; blocks only this actor
		fmt.Printf("%s: job %d is done\n", w.name, m.Message)
		m.Confirm()
	case actor.Terminated:
		ctx.System().BeginStop("there are no more jobs")
	}
}

func main() {
	name := flag.String("worker", "", "be the worker with this name")
	addr := flag.String("addr", "", "with -worker: the address of the producer")
	count := flag.Int("jobs", 100, "how many jobs there are")
	flag.Parse()
	var err error
	if *name != "" {
		err = work(*name, *addr)
	} else {
		err = produce(*count)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// start starts a system that other processes of this machine can reach.
func start() (*actor.System, *remote.Remote, error) {
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	sys, err := actor.NewSystem("jobs", actor.Config{Logger: logger})
	if err != nil {
		return nil, nil, err
	}
	// Detect a killed process quickly.
	node, err := remote.Start(sys, remote.Config{AcceptablePause: 2 * time.Second})
	return sys, node, err
}

// work runs a worker process, which pulls jobs from the producer at addr until there are no more.
func work(name, addr string) error {
	sys, _, err := start()
	if err != nil {
		return err
	}
	ctx := context.Background()
	jobs, err := actor.AskAs[actor.ActorIdentity](ctx, sys.RefAt(addr, "/user/jobs"), actor.Identify{})
	if err != nil {
		return err
	}
	if _, err := sys.Spawn("worker", func() actor.Actor { return &worker{name, jobs.Ref} }); err != nil {
		return err
	}
	return sys.Wait(ctx, sys.Stopped())
}

// produce starts three worker processes and sends them count jobs. It kills the first worker after
// half of the jobs.
func produce(count int) error {
	sys, node, err := start()
	if err != nil {
		return err
	}
	ctx := context.Background()
	jobs, err := delivery.NewProducer[int](sys, "jobs", delivery.ProducerConfig{WorkPulling: true})
	if err != nil {
		return err
	}
	var workers []*exec.Cmd
	for _, name := range []string{"ada", "bert", "cleo"} {
		w := exec.Command(os.Args[0], "-worker", name, "-addr", node.Addr())
		w.Stdout, w.Stderr = os.Stdout, os.Stderr
		if err := w.Start(); err != nil {
			return err
		}
		workers = append(workers, w)
	}
	for n := 1; n <= count; n++ {
		if err := jobs.Send(ctx, n); err != nil { // waits until a worker is free
			return err
		}
		if n == count/2 {
			fmt.Println("ada is killed")
			if err := workers[0].Process.Kill(); err != nil {
				return err
			}
		}
	}
	fmt.Println("all jobs are given out; those of ada come back when she is declared dead")
	if err := jobs.Close(ctx); err != nil { // waits for all confirmations
		return err
	}
	fmt.Println("all jobs are done")
	for _, w := range workers {
		_ = w.Wait() // an error is expected for the killed worker
	}
	return sys.Stop(ctx)
}
