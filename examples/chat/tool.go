package main

import (
	"context"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// CountWords asks a tool worker for the number of words in Text.
type CountWords struct {
	actor.MessageOf[CountWords]
	actor.Returns[int]
	Text string
}

// tool is a worker that simulates a slow tool, such as a search or a sandbox.
type tool struct{}

const toolTakes = time.Second

func newTool() actor.Receiver[CountWords] { return tool{} }

// Receive counts the words in the background. With FollowCaller, cancelling the caller's request
// also cancels the job, even from another node.
func (tool) Receive(ctx *actor.Context, job CountWords) {
	sys, responder := ctx.System(), actor.ReplyLater(ctx, job)
	count := func(work context.Context) (int, error) {
		return len(strings.Fields(job.Text)), pause(work, sys, toolTakes)
	}
	actor.GoWith(ctx, actor.WorkOptions{FollowCaller: true}, count, func(words int, err error) {
		if err != nil {
			ctx.Slog().Info("a tool is cancelled", tenantKey, actor.MetadataOf(ctx).Get(tenantKey))
			return // nobody waits for the answer
		}
		responder.Reply(words)
	})
}
