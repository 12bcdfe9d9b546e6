package courier

import (
	"context"
	"errors"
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
