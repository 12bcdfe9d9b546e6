package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/transit"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	maxSpawned = 10_000 // live actors that other nodes have started
	maxKind    = 255    // bytes of the name of a kind
)

// SpawnRequest asks another node to start an actor, for [Remote.Spawn].
type SpawnRequest struct {
	// Kind is the name under which the other node offers the actor.
	Kind string
	// Args is passed to the constructor. Its type must be registered on both nodes. May be
	// nil.
	Args any
	// Owner, if set, is the actor that the new one works for. When the owner ends, or its
	// node is gone, the new actor finishes its work and stops; a node that stops waits up to
	// 10 s for that work. Default: it lives until it stops itself, or its node stops.
	Owner actor.PID
}

// AppendWire appends the request.
func (r SpawnRequest) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(b, r.Kind)
	b = r.Owner.Location().Append(b)
	return s.Registry.Append(s, b, r.Args)
}

// DecodeWire reads what AppendWire wrote.
func (r *SpawnRequest) DecodeWire(s codec.Scope, b []byte) (err error) {
	in := wire.NewReader(b)
	r.Kind = in.String()
	if len(r.Kind) > maxKind {
		return fmt.Errorf("the name of a kind has %d bytes, not at most %d", len(r.Kind), maxKind)
	}
	in.Part(func(b []byte) ([]byte, error) { return r.Owner.Decode(s, b) })
	if err := in.Err(); err != nil {
		return err
	}
	r.Args, _, err = s.Registry.Read(s, in.Rest())
	return err
}

// Constructor makes the factory of an actor from the arguments of a [SpawnRequest]. It runs on
// the turn of an actor and must not block.
type Constructor func(args any) (factory func() actor.Actor, err error)

// offers are the kinds of actors that other nodes may start here.
type offers struct {
	mu    sync.Mutex
	kinds map[string]offer
}

type offer struct {
	construct Constructor
	opts      []actor.SpawnOption
}

// spawner is the parent of the actors that other nodes have started.
type spawner struct {
	offers *offers
	alive  map[actor.PID]actor.PID   // children and their owners
	owned  map[actor.PID][]actor.PID // by owner
}

func (s *spawner) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case SpawnRequest:
		pid, err := s.spawn(ctx, m)
		if err != nil {
			ctx.Tell(ctx.Sender(), actor.Failure{Err: fmt.Errorf("spawn %q: %w", m.Kind, err)})
			return
		}
		ctx.Tell(ctx.Sender(), pid)
	case listOwned:
		actor.Reply(ctx, m, s.listOwned())
	case actor.Terminated:
		s.ended(ctx, m.Ref)
	}
}

func (s *spawner) spawn(ctx *actor.Context, o SpawnRequest) (actor.PID, error) {
	s.offers.mu.Lock()
	found, ok := s.offers.kinds[o.Kind]
	s.offers.mu.Unlock()
	if !ok {
		return actor.PID{}, errors.New("that kind is not offered here")
	}
	if len(s.alive) >= maxSpawned {
		return actor.PID{}, fmt.Errorf("%d actors started by other nodes live here, which is the limit", maxSpawned)
	}
	factory, err := constructed(found.construct, o.Args)
	if err != nil {
		return actor.PID{}, err
	}
	pid, err := ctx.Spawn("", factory, found.opts...)
	if err != nil {
		return actor.PID{}, err
	}
	if s.alive == nil {
		s.alive, s.owned = map[actor.PID]actor.PID{}, map[actor.PID][]actor.PID{}
	}
	s.alive[pid] = o.Owner
	ctx.Watch(pid)
	if !o.Owner.IsZero() {
		s.owned[o.Owner] = append(s.owned[o.Owner], pid)
		ctx.Watch(o.Owner)
	}
	return pid, nil
}

// constructed calls the constructor. A panic or runtime.Goexit in it becomes an error: it must not
// end the actors that were started before.
func constructed(c Constructor, args any) (factory func() actor.Actor, err error) {
	switch v, returned := callback.Isolate(func() { factory, err = c(args) }); {
	case v != nil:
		return nil, fmt.Errorf("its constructor panicked: %v", v)
	case !returned:
		return nil, errors.New("its constructor called runtime.Goexit")
	case err == nil && factory == nil:
		return nil, errors.New("its constructor made nothing")
	}
	return factory, err
}

// ended forgets a child that has ended, or stops the children of an owner that has, once
// they have finished their work.
func (s *spawner) ended(ctx *actor.Context, who actor.PID) {
	for _, child := range s.owned[who] {
		ctx.Tell(child, lifecycle.Drain{Within: maxWorkWait})
	}
	delete(s.owned, who)
	owner, ok := s.alive[who]
	if !ok {
		return
	}
	delete(s.alive, who)
	rest := s.owned[owner]
	for n, child := range rest {
		if child == who {
			rest = append(rest[:n], rest[n+1:]...)
			break
		}
	}
	if owner.IsZero() {
		return
	}
	if len(rest) > 0 {
		s.owned[owner] = rest
		return
	}
	if _, known := s.owned[owner]; known {
		delete(s.owned, owner)
		ctx.Unwatch(owner)
	}
}

const (
	// maxWorkWait is how long an actor whose owner has ended may take for its stash and for the work
	// that it has started with actor.Go, once it has handled its mailbox.
	maxWorkWait = 30 * time.Second
	// lastMessagesWait is how long a stopping node waits before it probes an owner. An owner that
	// doesn't know of the stop, or has only just learned of it, may still send during that time.
	lastMessagesWait = 200 * time.Millisecond
)

// listOwned asks the spawner for the actors that have an owner, or have had one.
type listOwned struct{ actor.Returns[[]ownedActor] }

type ownedActor struct{ pid, owner actor.PID }

func (s *spawner) listOwned() (owned []ownedActor) {
	for child, owner := range s.alive { //det:ok they are sorted
		if !owner.IsZero() {
			owned = append(owned, ownedActor{child, owner})
		}
	}
	slices.SortFunc(owned, func(a, b ownedActor) int { return cmp.Compare(a.pid.Location().ID, b.pid.Location().ID) })
	return owned
}

// drainOwned stops the actors that have an owner when they have finished their work. Owners such as
// the pools of a cluster stop sending when the node begins to leave, so no accepted message is lost.
func drainOwned(ctx context.Context, sys *actor.System, spawner actor.PID, last *lastMessages) error {
	owned, err := actor.Ask(ctx, spawner, listOwned{})
	if err != nil || len(owned) == 0 {
		return err
	}
	arrivals := func() (n uint64) {
		for _, o := range owned {
			n += actor.Arrivals(o.owner)
		}
		return n
	}
	const what = "the messages of actors that other nodes have started"
	transit.AwaitCall(sys, transit.Transfer{What: what, Progress: arrivals}, func(ctx context.Context) {
		awaitLastMessages(ctx, sys, spawner, last, arrivals)
	})
	return transit.Within(sys, what, sys.PhaseTimeout(actor.PhaseClusterExiting), func(ctx context.Context) error {
		return stopOwned(ctx, sys, spawner)
	})
}

// stopOwned stops the actors that have an owner behind their messages, and waits for their end.
func stopOwned(ctx context.Context, sys *actor.System, spawner actor.PID) error {
	owned, err := actor.Ask(ctx, spawner, listOwned{})
	if err != nil {
		return err
	}
	for _, child := range owned {
		child.pid.Tell(lifecycle.Drain{Within: maxWorkWait})
	}
	for _, child := range owned {
		if err := transit.AwaitTermination(ctx, sys, child.pid); err != nil {
			return fmt.Errorf("an actor that another node has started hasn't finished its work: %w", err)
		}
	}
	return nil
}

// awaitLastMessages waits until each actor with an owner has stopped, or the owner's node has
// acknowledged the actor's last messages; see [lastMessages]. The number of rounds is limited,
// because an owner may never stop sending. The caller ends ctx if the owners' nodes fall silent.
func awaitLastMessages(ctx context.Context, sys *actor.System, spawner actor.PID, last *lastMessages, arrivals func() uint64) {
	for round := range int(transit.Patience(sys, actor.PhaseClusterExiting) / lastMessagesWait) {
		owned, err := actor.Ask(ctx, spawner, listOwned{})
		if err != nil || len(owned) == 0 {
			return
		}
		congested := pingOwners(ctx, sys, owned) >= lastMessagesWait
		probes := neededProbes(last, owned)
		if round > 0 && len(probes) == 0 { // owners on this node get the first pause too
			return
		}
		before := arrivals()
		if await.Sleep(ctx, sys, lastMessagesWait) != nil {
			return
		}
		// Idle connections need no probes. This also ends the wait for an owner that can't answer them,
		// because it has stopped or lacks the permission.
		if !congested && arrivals() == before {
			return
		}
		for _, p := range probes {
			_ = p.owner.Offer(p.msg, p.pid) // the next round replaces a lost probe
		}
	}
}

// ownerProbe is a probe that is about to be sent to the owner of an actor.
type ownerProbe struct {
	ownedActor
	msg actor.Identify
}

// neededProbes returns a probe for each actor whose last messages haven't been acknowledged.
func neededProbes(last *lastMessages, owned []ownedActor) (probes []ownerProbe) {
	for _, o := range owned {
		// The answer of a local owner would pass through no connection, so the actor would see it.
		if o.owner.IsLocal() {
			continue
		}
		if msg, needed := last.nextProbe(o.pid, o.owner); needed {
			probes = append(probes, ownerProbe{o, msg})
		}
	}
	return probes
}

// pingOwners waits for a round trip to one owner on each node, and returns the time taken. On a slow
// connection, this keeps the rounds from running out while data is still in transit.
func pingOwners(ctx context.Context, sys *actor.System, owned []ownedActor) time.Duration {
	began, asked := sys.Clock().Now(), map[string]bool{}
	for _, o := range owned {
		if addr := o.owner.Location().Addr; !asked[addr] {
			asked[addr] = true
			_, _ = actor.AskAs[actor.ActorIdentity](ctx, o.owner, any(actor.Identify{})) // an error ends the round trip too
		}
	}
	return sys.Clock().Now().Sub(began)
}
