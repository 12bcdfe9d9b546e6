package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
)

type (
	// Job asks a service for the mean length of the words in a text.
	Job struct {
		actor.MessageOf[Job]
		actor.Returns[Result]
		Text string
	}
	// Result holds the mean word length, and the address of the node whose service computed it.
	Result struct {
		Mean float64
		Node string
	}
	// Word asks a worker for the length of a word.
	Word struct {
		actor.MessageOf[Word]
		actor.Returns[int]
		Text string
	}
)

// HashKey returns the key that the consistent-hashing router uses to choose a worker.
func (w Word) HashKey() string { return w.Text }

// register assigns wire names to the messages.
func register(sys *actor.System) error {
	return codec.RegisterAll(sys.Registry(), codec.Named[Job]("stats.Job.v1"), codec.Named[Result]("stats.Result.v1"),
		codec.Named[Word]("stats.Word.v1"))
}

// worker is an actor that replies to each [Word] with its length, and caches the result.
type worker struct{ lengths map[string]int }

// Receive implements actor.Actor.
func (w *worker) Receive(ctx *actor.Context) {
	if m, ok := ctx.Message().(Word); ok {
		if _, seen := w.lengths[m.Text]; !seen {
			w.lengths[m.Text] = len(m.Text)
		}
		actor.Reply(ctx, m, w.lengths[m.Text])
	}
}

// service splits a text into words, asks the workers for their lengths, and computes the mean.
type service struct {
	cl      *cluster.Cluster
	form    string
	workers actor.Ref[Word]
}

// PreStart spawns the router as a child, so that it stops together with the service.
func (s *service) PreStart(ctx *actor.Context) (err error) {
	s.workers, err = workers(ctx, s.cl, s.form)
	return err
}

// Receive asks the workers for the length of each word. It replies with the mean once all have
// answered, or with an error as soon as one ask fails.
func (s *service) Receive(ctx *actor.Context, job Job) {
	words, sum, open := strings.Fields(job.Text), 0, 0
	if len(words) == 0 {
		actor.ReplyError(ctx, job, errors.New("the text has no words"))
	}
	for _, word := range words {
		open++
		actor.CallThen(ctx, s.workers, Word{Text: word}, func(length int, err error) {
			sum, open = sum+length, open-1
			switch {
			case err != nil:
				actor.ReplyError(ctx, job, err)
			case open == 0:
				actor.Reply(ctx, job, Result{Mean: float64(sum) / float64(len(words)), Node: s.cl.Self().Addr})
			}
		})
	}
}

// client periodically sends a job and prints the result.
type client struct {
	services actor.Ref[Job]
	every    time.Duration
}

type askDue struct{}

// PreStart starts the timer that triggers the requests.
func (c *client) PreStart(ctx *actor.Context) error {
	ctx.Every(c.every, askDue{})
	return nil
}

// Receive implements actor.Actor.
func (c *client) Receive(ctx *actor.Context) {
	actor.CallThen(ctx, c.services, Job{Text: "this is the text that will be analyzed"}, func(r Result, err error) {
		if err != nil {
			fmt.Println("failed:", err)
			return
		}
		fmt.Printf("mean length %.2f, says %s\n", r.Mean, r.Node)
	})
}
