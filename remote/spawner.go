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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	maxSpawned = 10_000 // limit on running actors that other nodes have spawned here
	maxKind    = 255    // maximum length of SpawnRequest.Kind in bytes
)

// SpawnRequest asks another node to start an actor, for [Remote.Spawn].
type SpawnRequest struct {
	// Kind is the name under which the other node offers the actor.
	Kind string
	// Args is passed to the constructor. Its type must be registered on both nodes. May be
	// nil.
	Args any
	// Owner, if set, is the actor that the new actor works for. When the owner stops or its node is
	// gone, the new actor handles the messages in its mailbox, has up to 30 s to finish its
	// remaining work, and stops. If the new actor's own node shuts down, it first waits for the
	// messages that are in transit from the owner's node (by default about 5 s if the owner keeps
	// sending), and then up to 10 s for the actor's work. Default: the actor runs until it stops
	// itself, or its node stops.
	Owner actor.PID
}

// AppendWire appends the wire encoding of the request to b.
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

// Constructor creates an actor's factory from the arguments of a [SpawnRequest]. It is called
// during the turn of the actor that handles spawn requests, and must not block.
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
	// alive maps each running actor that another node has spawned here to its SpawnRequest.Owner,
	// which may be zero.
	alive map[actor.PID]actor.PID
	// owned maps each SpawnRequest.Owner to the running actors that were spawned here on its
	// behalf.
	owned map[actor.PID][]actor.PID
}

func (s *spawner) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case SpawnRequest:
		pid, err := s.spawn(ctx, m)
		if err != nil {
			ctx.Tell(ctx.Sender(), actor.Failure{Err: fmt.Errorf("spawn %s: %w", wire.Excerpt(m.Kind), err)})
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
	factory, err := callConstructor(found.construct, o.Args)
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

// callConstructor calls c with args. It converts a panic or runtime.Goexit into an error, because a
// failure of the spawner would stop all actors that it has spawned.
func callConstructor(c Constructor, args any) (factory func() actor.Actor, err error) {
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

// ended handles the termination of who. If who is an owner, the actors that it owns are told to
// finish their work and stop. If who is a spawned actor, it is unregistered.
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
	// maxWorkWait is how long a spawned actor may keep running after its owner has stopped and it
	// has handled its mailbox. It can use that time for its stash and for work started with
	// actor.Go.
	maxWorkWait = 30 * time.Second
	// lastMessagesWait is how long a stopping node pauses before it checks that the actors which
	// other nodes have spawned on it have received all messages from their owners. An owner that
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

// drainOwned runs during a shutdown. It lets the spawned actors that have an owner finish their
// work, and then stops them. Owners such as the pools of a cluster stop sending when the node
// begins to leave, so no accepted message is lost.
func drainOwned(ctx context.Context, sys *actor.System, spawner actor.PID, last *lastMessages) error {
	owned, err := actor.Ask(ctx, spawner, listOwned{})
	if err != nil || len(owned) == 0 {
		return err
	}
	arrivals := func() (n uint64) {
		for _, o := range owned {
			n += access.Direct.Arrivals(o.owner)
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

// stopOwned tells each spawned actor that has an owner to stop after it has handled its queued
// messages, and waits until all have stopped.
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

// awaitLastMessages waits until each spawned actor that has an owner has either stopped, or
// received all messages that the owner's node has sent to it; see [lastMessages]. The number of
// rounds is limited, because an owner may never stop sending. The caller cancels ctx if no more
// data arrives from the owners' nodes.
func awaitLastMessages(ctx context.Context, sys *actor.System, spawner actor.PID, last *lastMessages, arrivals func() uint64) {
	for round := range int(transit.DefaultStall(sys, actor.PhaseClusterExiting) / lastMessagesWait) {
		owned, err := actor.Ask(ctx, spawner, listOwned{})
		if err != nil || len(owned) == 0 {
			return
		}
		congested := pingOwners(ctx, sys, owned) >= lastMessagesWait
		probes := neededProbes(last, owned)
		if round > 0 && len(probes) == 0 { // always pause once, for local owners, which aren't probed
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

// ownerProbe is an actor.Identify that is about to be sent to a spawned actor's owner. Its answer
// shows that the owner's earlier messages have arrived.
type ownerProbe struct {
	ownedActor
	msg actor.Identify
}

// neededProbes returns an actor.Identify to send to the owner of each spawned actor that may still
// have messages from the owner's node in transit; see [lastMessages].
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

// pingOwners makes a round trip to one owner on each node, and returns the total time. On a slow
// connection, this wait keeps awaitLastMessages from using up its rounds while data is still in
// transit.
func pingOwners(ctx context.Context, sys *actor.System, owned []ownedActor) time.Duration {
	began, asked := sys.Clock().Now(), map[string]bool{}
	for _, o := range owned {
		if addr := o.owner.Location().Addr; !asked[addr] {
			asked[addr] = true
			// Only the elapsed time matters, not the result.
			_, _ = actor.AskAs[actor.ActorIdentity](ctx, o.owner, any(actor.Identify{}))
		}
	}
	return sys.Clock().Now().Sub(began)
}
