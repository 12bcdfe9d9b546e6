package gateway

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/unregistered"
	"github.com/troupe-go/troupe/internal/wire"
)

var errNoAnswers = errors.New("a topic doesn't answer; tell it instead")

// openAsk is a request without an answer. It is zero until the promise exists.
type openAsk struct {
	actor.Promise
	client uint64 // the client's number for the request
}

// ask passes a request on. Its sender is a promise, so the answer comes straight back from whichever
// node, and the client learns at once if the request becomes a dead letter there.
func (s *session) ask(f core.Frame) {
	to, msg, err := s.read(f)
	if err == nil && to.silent {
		err = errNoAnswers
	}
	client, number := f.Number, uint64(0)
	if err == nil {
		number, err = s.begin()
	}
	if err != nil {
		s.answer(client, actor.Failure{Err: err})
		return
	}
	asker := s.gateway.sys.Promise(f.Within, func(answer any, err error) {
		if err != nil {
			answer = actor.Failure{Err: err}
		}
		s.whenRoom(func() { // until then the request counts towards AsksMax
			defer s.finish(func() { delete(s.asks, number) }) // even if the encoder ends the goroutine
			s.answer(client, answer)
		})
	})
	asks := access.System(s.gateway.sys).Asks
	asks.OnFailure(asker.PID(), func(cause string) { s.reportFailure(client, cause) })
	if s.forwarded != 0 && s.forwarded == client {
		asks.SetForwarded(asker.PID())
	}
	s.track(number, openAsk{asker, client})
	if err := to.pass(envelope{f.Target.ID, msg, asker.PID(), s.carried(f), false}); err != nil {
		asker.Fail(err)
	}
}

// reportFailure tells the client the failure that the timeout of its ask will name. The report is skipped while the client is
// behind, so that it takes no room from answers.
func (s *session) reportFailure(client uint64, cause string) {
	if s.awaitRoom() == nil {
		s.conn.Send(core.Frame{Kind: core.Failed, Number: client, Text: wire.BoundedErrorText(cause)}.Append(nil))
	}
}

// begin gives a request a number, unless there are too many without an answer.
func (s *session) begin() (number uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.asks) >= s.gateway.cfg.AsksMax {
		return 0, limitError(fmt.Sprintf("this client waits for %d answers already; send fewer requests at once, or raise the gateway's Config.AsksMax", s.gateway.cfg.AsksMax))
	}
	s.lastAsk++
	s.asks[s.lastAsk] = openAsk{}
	return s.lastAsk, nil
}

// track notes the promise of a request, unless it has ended already. The end of the session ends it.
func (s *session) track(number uint64, asker openAsk) {
	s.mu.Lock()
	ended := s.ended
	if _, track := s.asks[number]; track {
		s.asks[number] = asker
	}
	s.mu.Unlock()
	if ended {
		asker.Fail(errClosed)
	}
}

// cancel ends the request whose asker has given up.
func (s *session) cancel(client uint64) {
	var found openAsk
	s.mu.Lock()
	for _, ask := range s.asks { //det:ok a client uses a number once
		if ask.client == client {
			found = ask
		}
	}
	s.mu.Unlock()
	if found != (openAsk{}) {
		found.Fail(context.Canceled)
	}
}

// answer sends an answer to the client. If it can't be sent, the client learns why.
func (s *session) answer(number uint64, msg any) {
	if endpoint, ok := msg.(actor.PID); ok {
		refs{s}.EndpointSent(endpoint)
	}
	body, err := s.encode(msg)
	if err != nil {
		unregistered.Report(s.gateway.sys, err)
		body, err = s.encode(actor.Failure{Err: fmt.Errorf("the answer can't be sent: %w", err)})
	}
	if err != nil {
		s.gateway.sys.Log().Error().Err(err).Msg("can't send a client the reason why there is no answer")
		return
	}
	f := core.Frame{Kind: core.Answer, Number: number, Body: body}
	if _, failed := msg.(actor.Failure); failed {
		s.send(f)
	} else {
		s.conn.Send(f.Append(nil)) // the caller has waited for room
	}
}
