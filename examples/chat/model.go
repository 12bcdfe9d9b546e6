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
	// Generate yields the tokens of the answer to a prompt, after the first few.
	Generate(ctx context.Context, prompt string, after int) iter.Seq2[string, error]
}

// countWordsCall is the token with which a model calls the tool CountWords.
const countWordsCall = "<count-words>"

// standIn is no language model. It repeats the prompt slowly, and then calls a tool.
type standIn struct{ sys *actor.System }

const tokenEvery = 300 * time.Millisecond

func (m standIn) Generate(ctx context.Context, prompt string, after int) iter.Seq2[string, error] {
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

// pause waits by the system's clock, so that the simulator can run the service.
func pause(ctx context.Context, sys *actor.System, d time.Duration) error {
	var over actor.Latch
	timer := sys.Clock().AfterFunc(d, func() { over.Open() })
	defer timer.Stop()
	return sys.Wait(ctx, &over)
}
