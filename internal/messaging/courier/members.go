package courier

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
)

// During a rolling update, members run different releases. The code in this file finds out which
// components a member has started by sending actor.Identify to their actors, because every release
// answers that message.

// Cluster is the part of cluster.Cluster that this package uses.
type Cluster interface {
	// System returns the node's actor system.
	System() *actor.System
	// State returns the current members.
	State() membership.View
}

// managerPath returns the path of an actor that exists on each node that declares an outbox.
func managerPath(senders string) string { return "/system/singleton-" + Name(senders) }

// regionPath returns the path of an actor that exists on each node that has started a type.
func regionPath(entities string) string { return "/system/sharding-" + entities }

// presence is the result of asking a member whether it runs an actor at a certain path.
type presence uint8

const (
	unanswered presence = iota
	absent
	present
)

// identifyWithin limits the wait for one member's answer.
const identifyWithin = time.Second

func actorOn(ctx context.Context, sys *actor.System, member membership.Node, path string) presence {
	ctx, cancel := await.Limit(ctx, sys, identifyWithin)
	defer cancel()
	pid := sys.RefOf(actor.Location{System: sys.Name(), Addr: member.Addr, UID: member.UID, Path: path})
	_, err := actor.AskAs[actor.ActorIdentity](ctx, pid, actor.Identify{})
	if err == nil {
		return present
	}
	if letter, dropped := errors.AsType[*actor.DeadLetterError](err); dropped && letter.Reason == actor.DropStopped {
		return absent
	}
	return unanswered
}

// findActor asks each member whether it runs an actor at path, and returns the first member that
// does or that fails to answer. If all members deny it, the result is absent.
func findActor(ctx context.Context, cl Cluster, path string) (membership.Node, presence) {
	for _, m := range cl.State().Members() {
		if found := actorOn(ctx, cl.System(), m.Node, path); found != absent {
			return m.Node, found
		}
	}
	return membership.Node{}, absent
}

// markerName is the name of an actor whose existence shows that a node's couriers can decrypt
// returned messages. Those of release 0.6 can't.
const markerName = "outbox-decrypts"

type marker struct{}

func (marker) Receive(ctx *actor.Context) { ctx.Unhandled() }

func startMarker(sys *actor.System) error {
	_, err := actor.Extension(sys, func(sys *actor.System) (marker, error) {
		_, err := sys.Internal().Spawn(markerName, func() actor.Actor { return marker{} })
		return marker{}, err
	})
	return err
}

// askAgainAfter is how long a member that hasn't answered is assumed to run a current release.
const askAgainAfter = 10 * time.Second

// releases caches which members run Troupe 0.6 and declare the outbox of one entity type. Their
// couriers can't decrypt the IfRefused commands that are returned to the senders of refused
// messages.
type releases struct {
	mu    sync.Mutex
	known map[membership.Node]release
}

type release struct {
	isOld bool
	// expires is the time at which to ask an unresponsive member for its release again. It is zero
	// if the member has answered, because a process never changes its release.
	expires time.Time
}

// canDecrypt reports whether it is safe to encrypt IfRefused commands, which are returned to the
// sender of a durable message if the receiver refuses it. Any member that declares the outbox may
// have to decrypt them, and Troupe 0.6 can't. The result is therefore false if such a member is
// known to run 0.6.
//
// A member whose release is unknown is assumed to be able to decrypt. If that is wrong, a message
// is merely delayed. The opposite mistake would leave unencrypted data in the journal.
func (r *releases) canDecrypt(ctx context.Context, s store) bool {
	members, now := s.cfg.Cluster.State().Members(), s.sys.Clock().Now()
	var unknown []membership.Node
	r.mu.Lock()
	if len(r.known) > len(members) {
		maps.DeleteFunc(r.known, func(n membership.Node, _ release) bool {
			return !slices.ContainsFunc(members, func(m membership.Member) bool { return m.Node == n })
		})
	}
	for _, m := range members {
		if known, ok := r.known[m.Node]; !ok || !known.expires.IsZero() && now.After(known.expires) {
			unknown = append(unknown, m.Node)
		}
	}
	r.mu.Unlock()
	_ = s.concurrently(ctx, len(unknown), func(ctx context.Context, i int) error {
		found := s.releaseOf(ctx, unknown[i])
		r.mu.Lock()
		defer r.mu.Unlock()
		r.known[unknown[i]] = found
		return nil
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(members, func(m membership.Member) bool { return r.known[m.Node].isOld })
}

func (s store) releaseOf(ctx context.Context, member membership.Node) release {
	// Ask for the manager first. A current node starts the marker before the manager, so in this
	// order a node that is still starting can't be mistaken for one of release 0.6.
	manager, marked := actorOn(ctx, s.sys, member, managerPath(s.cfg.Senders)), unanswered
	if manager == present {
		marked = actorOn(ctx, s.sys, member, "/system/"+markerName)
	}
	if marked == unanswered && manager != absent {
		return release{expires: s.sys.Clock().Now().Add(askAgainAfter)}
	}
	return release{isOld: marked == absent}
}
