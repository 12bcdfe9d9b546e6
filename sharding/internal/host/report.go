package host

import "github.com/troupe-go/troupe/actor"

// measureBusyTime is the interceptor of entities whose shards are placed by their load.
func (s *entitySet) measureBusyTime(ctx *actor.Context, msg any, next func(any)) {
	began := ctx.Now()
	next(msg)
	s.busyTime.Add(int64(ctx.Now().Sub(began)))
}
