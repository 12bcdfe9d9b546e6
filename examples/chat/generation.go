package main

import (
	"context"
	"errors"
	"strconv"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

// generation is the background work that produces one answer. It runs concurrently with the entity,
// so it holds copies of its inputs and never touches the entity's state.
type generation struct {
	model        Model
	tools        actor.Ref[CountWords]
	conversation actor.Ref[Command]
	turn         int
	prompt       string
	stored       int // number of tokens that were stored before this work began
}

// run generates the answer. It waits until the conversation has stored each token before it fetches
// the next one. Readers see only stored tokens, so a crash never loses a token that was shown.
func (g generation) run(ctx context.Context) error {
	for token, err := range g.model.Generate(ctx, g.prompt, g.stored) {
		if err != nil {
			return err
		}
		if token == countWordsCall {
			if token, err = g.countWords(ctx); err != nil {
				return err
			}
		}
		runs, err := actor.Call(ctx, g.conversation, Append{Turn: g.turn, Token: token})
		if err != nil || !runs {
			return err
		}
	}
	return nil
}

const toolAttempts = 3

// countWords asks a tool worker for the number of words in the prompt. The tool has no side
// effects, so it is safe to retry even after a timeout, when the call is in doubt.
func (g generation) countWords(ctx context.Context) (result string, err error) {
	for range toolAttempts {
		var words int
		words, err = actor.Call(ctx, g.tools, CountWords{Text: g.prompt})
		if !troupe.NotDone(err) && !errors.Is(err, actor.ErrTimeout) {
			return strconv.Itoa(words), err
		}
	}
	return "", err
}
