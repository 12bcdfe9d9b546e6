package pubsub

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// CountTopics returns the number of topics that have subscribers on any node. Those whose only
// subscribers are in groups count, too. It blocks like [actor.Ask].
func CountTopics(ctx context.Context, s *actor.System) (int, error) {
	var n int
	d, err := directory.Open(s)
	if err == nil {
		n, err = d.CountTopics(ctx)
	}
	if err != nil {
		return 0, fmt.Errorf("count the topics: %w", err)
	}
	return n, nil
}
