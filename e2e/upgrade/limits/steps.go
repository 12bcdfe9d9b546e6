package main

import (
	"context"
	"net/http"

	"github.com/troupe-go/troupe"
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

// limit gives a step a limit of one permit. It adds a route that reports the limit's use.
func (s *service) limit(n *troupe.Node, step *saga.Step[Order]) error {
	limit, err := troupe.Limit(n, "provider", saga.LimitConfig{Total: 1})
	step.Limit = limit
	s.handle("/limit", func(r *http.Request) (any, error) { return limit.Status(r.Context()) })
	return err
}
