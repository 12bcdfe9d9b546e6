package main

import (
	"context"
	"errors"
	"strconv"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

// generation is the work for one turn. It runs outside the entity's turns, and so has its own copies of what it needs.
type generation struct {
	model        Model
	tools        actor.Ref[CountWords]
	conversation actor.Ref[Command]
	turn         int
	prompt       string
	stored       int // tokens that an earlier incarnation has stored
}

// run stores each token before it takes the next, so a reader never sees a token that a crash could take back.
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

// countWords calls the tool. The tool has no effect, so a call can be repeated even if it is perhaps done.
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
