package gateway

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
)

// watcher watches an actor for a client.
type watcher struct {
	session *session
	number  uint64
	ref     actor.PID
}

func (s *watcher) PreStart(ctx *actor.Context) error {
	ctx.Watch(s.ref)
	return nil
}

// Receive tells the client that the actor has ended, once the tunnels have passed on the actor's last messages.
func (s *watcher) Receive(ctx *actor.Context) {
	if _, ended := ctx.Message().(actor.Terminated); ended {
		actor.AwaitCall(ctx, func(_ context.Context, done func(struct{}, error)) {
			afterFlush(s.session.replyTunnels(), func() { done(struct{}{}, nil) })
		}, func(struct{}, error) {
			s.session.watchEnded(s.number)
			ctx.Stop(ctx.Self())
		})
	}
}

// replyTunnels returns the tunnels to the client's actors.
func (s *session) replyTunnels() (pids []actor.PID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range byKey(s.tunnels) {
		pids = append(pids, l.pid)
	}
	return pids
}

// watch watches an actor for the client. If the client may not reach the actor, it learns that
// there is none.
func (s *session) watch(f core.Frame) {
	to := s.route(f.Target)
	var err error
	if to.actor.IsZero() {
		err = fmt.Errorf("%w: clients may not watch it; the gateway's Config.Allow would have to name the actor", codec.ErrDenied)
	} else {
		err = s.spawnWatcher(f.Number, to.actor)
	}
	if err != nil && !f.Target.IsEndpoint() { // a stream learns the cause from the refusal of its frames
		s.refuse(f.Target, err)
		s.send(core.Frame{Kind: core.Ended, Number: f.Number})
	}
}

func (s *session) spawnWatcher(number uint64, ref actor.PID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.watchers[number].IsZero() || s.ended {
		return nil
	}
	if len(s.watchers) >= maxActors {
		return errMany
	}
	pid, err := s.gateway.sys.Internal().Spawn("", func() actor.Actor { return &watcher{s, number, ref} })
	if err == nil {
		s.watchers[number] = pid
	}
	return err
}

func (s *session) watchEnded(number uint64) {
	s.mu.Lock()
	delete(s.watchers, number)
	s.mu.Unlock()
	s.send(core.Frame{Kind: core.Ended, Number: number})
}

func (s *session) unwatch(number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if pid := s.watchers[number]; !pid.IsZero() {
		delete(s.watchers, number)
		s.gateway.sys.StopActor(pid)
	}
}
