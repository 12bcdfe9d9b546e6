package main

import (
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
)

// bareChannelID identifies the workload whose Go side doesn't use Troupe. It shows how much of the
// time of a blocking ask (L5) any Go program spends on the context and on switching goroutines.
const bareChannelID = "L5b"

// channelRequest is a question to a plain goroutine, with the channel for its answer.
type channelRequest struct {
	question counter.Question
	reply    chan counter.Answer
}

// asksOverChannel makes the given number of requests to a plain goroutine, one at a time.
func asksOverChannel(asks int) error {
	// With this buffer, the caller never waits to send, as with an actor's mailbox.
	requests := make(chan channelRequest, 1)
	defer close(requests)
	go func() {
		for r := range requests {
			r.reply <- counter.Answer{N: r.question.N}
		}
	}()
	for i := range asks {
		answer, err := askOverChannel(requests, counter.Question{N: i})
		if err := contender.Expect(i)(answer.N, err); err != nil {
			return err
		}
	}
	return nil
}

// askOverChannel sends one request, and waits for its answer with the same context as an ask of an
// actor.
func askOverChannel(requests chan<- channelRequest, q counter.Question) (counter.Answer, error) {
	ctx, cancel := askContext()
	defer cancel()
	// The buffer keeps the server from blocking if the caller has timed out.
	reply := make(chan counter.Answer, 1)
	requests <- channelRequest{q, reply}
	select {
	case answer := <-reply:
		return answer, nil
	case <-ctx.Done():
		return counter.Answer{}, ctx.Err()
	}
}
