package main

import (
	"context"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// CountWords is a job for a tool. Its answer is the number of words.
type CountWords struct {
	actor.MessageOf[CountWords]
	actor.Returns[int]
	Text string
}

// tool is a worker. It stands for a search or a sandbox, and takes its time.
type tool struct{}

const toolTakes = time.Second

func newTool() actor.Receiver[CountWords] { return tool{} }

// Receive starts a job that follows its caller: if the turn is cancelled, so is the job, on whichever node it runs.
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
