package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
)

// entities sends the commands of the HTTP API to the sharded entities. The node's region buffers
// commands until the node has joined the cluster, so a restarting node doesn't have to refuse early
// requests.
type entities struct {
	shards *troupe.Entities[artifact.Command]
}

// Ask sends a command to the entity of p, on whichever node it runs, and waits for its
// answer.
func (e entities) Ask(ctx context.Context, p artifact.Pair, c artifact.Command) (httpapi.Answer, error) {
	reply, err := actor.Call(ctx, e.shards.Ref(p.ID()), c)
	var wrongType *actor.ReplyTypeError
	switch {
	case errors.As(err, &wrongType):
		return httpapi.Answer{}, err
	case err != nil:
		// Timeouts, moving shards, a busy journal or a dead node: in all these cases the
		// client can only ask again.
		return httpapi.Answer{}, fmt.Errorf("%w: %w", httpapi.ErrNoAnswer, err)
	case reply.TooLate:
		return httpapi.Answer{}, artifact.ErrTooLate
	}
	return httpapi.Answer{State: reply.State, Host: reply.Host}, nil
}
