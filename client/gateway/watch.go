package gateway

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// watcher is an actor that watches another actor in the cluster on behalf of a client.
type watcher struct {
	session *session
	number  uint64
	ref     actor.PID
}

func (s *watcher) PreStart(ctx *actor.Context) error {
	ctx.Watch(s.ref)
	return nil
}

// Receive notifies the client when the watched actor terminates. It first flushes the messages
// queued for the client's actors, so that the notification doesn't overtake the watched actor's
// last messages.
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

// replyTunnels returns the proxies that carry direct messages to the client's actors. It excludes
// the tunnels for subscriptions.
func (s *session) replyTunnels() (pids []actor.PID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range byKey(s.tunnels) {
		pids = append(pids, l.pid)
	}
	return pids
}

// watch starts watching f's target on behalf of the client. If the client isn't allowed to watch
// that actor, or has too many watches, the actor is reported as terminated.
func (s *session) watch(f core.Frame) {
	to := s.route(f.Target)
	var err error
	if to.actor.IsZero() {
		err = fmt.Errorf("%w: clients may not watch it; the gateway's Config.Allow would have to name the actor", codec.ErrDenied)
	} else {
		err = s.spawnWatcher(f.Number, to.actor)
	}
	if err != nil && !f.Target.IsEndpoint() { // a stream receives the error when its frames are refused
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
	pid, err := access.Spawner(s.gateway.sys).Spawn("", func() actor.Actor { return &watcher{s, number, ref} })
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
