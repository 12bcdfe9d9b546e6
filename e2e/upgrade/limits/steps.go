package main

import (
	"context"
	"errors"
	"net/http"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
)

// ask returns a step with the parallel branches "slow" and "fast".
func (s *service) ask() saga.Step[Order] {
	branch := func(name string) saga.BranchOf[Order] {
		return saga.Branch(name, func(ctx context.Context, call saga.Call, o Order) (string, error) { return name, s.call(ctx, call, &o) },
			func(o *Order, result string) { o.Results = append(o.Results, result) })
	}
	return saga.All("ask", branch("slow"), branch("fast"))
}

// limit gives a step a limit of one permit. It adds routes that report the limit's use, and that
// pause and resume the delivery of its grants.
func (s *service) limit(n *troupe.Node, step *saga.Step[Order]) error {
	limit, err := troupe.Limit(n, "provider", saga.LimitConfig{Total: 1})
	step.Limit = limit
	s.handle("/limit", func(r *http.Request) (any, error) { return limit.Status(r.Context()) })
	s.handle("/grants/{operation}", func(r *http.Request) (any, error) {
		for _, p := range projection.Running(n.System()) {
			switch {
			case p.Name != "outbox-limit-provider":
			case r.PathValue("operation") == "pause":
				return actor.Ask(r.Context(), p.Ref, projection.Pause{})
			default:
				return actor.Ask(r.Context(), p.Ref, projection.Resume{})
			}
		}
		return nil, errors.New("the limit's courier doesn't run yet")
	})
	return err
}
