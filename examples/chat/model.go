package main

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Model is a language model.
type Model interface {
	// Generate yields the tokens of the answer to prompt. after is the number of leading tokens to
	// skip, which lets an interrupted answer resume.
	Generate(ctx context.Context, prompt string, after int) iter.Seq2[string, error]
}

// countWordsCall is the token with which a model calls the tool CountWords.
const countWordsCall = "<count-words>"

// fakeModel is a Model that works offline. It repeats the prompt slowly, and then calls a tool.
type fakeModel struct{ sys *actor.System }

const tokenEvery = 300 * time.Millisecond

func (m fakeModel) Generate(ctx context.Context, prompt string, after int) iter.Seq2[string, error] {
	tokens := strings.Fields("You said: " + prompt + " (words: " + countWordsCall + " )")
	return func(yield func(string, error) bool) {
		for _, token := range tokens[min(after, len(tokens)):] {
			err := pause(ctx, m.sys, tokenEvery)
			if !yield(token, err) || err != nil {
				return
			}
		}
	}
}

// pause waits for d, or until ctx is done. It uses the actor system's clock, so that the simulator
// can run the service in virtual time.
func pause(ctx context.Context, sys *actor.System, d time.Duration) error {
	var over actor.Latch
	timer := sys.Clock().AfterFunc(d, func() { over.Open() })
	defer timer.Stop()
	return sys.Wait(ctx, &over)
}
