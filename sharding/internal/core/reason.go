package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Reason records why a shard was placed on its current host. The numbers are part of the wire
// format.
type Reason uint8

// The reasons for placing a shard; [Reason.String] describes each.
const (
	Found Reason = iota // the shard was already hosted when the coordinator started
	FirstUse
	HostDied
	HostLeft
	HostDrained
	HostUnfit
	ByOperator
	ForBalance
	ForAllTypes
	ForLoad
)

// String returns the reason in words.
func (r Reason) String() string {
	switch r {
	case FirstUse:
		return "placed for its first message"
	case HostDied:
		return "moved because its former host ended"
	case HostLeft:
		return "moved because its former host left"
	case HostDrained:
		return "moved because its former host was drained"
	case HostUnfit:
		return "moved because its former host has never been ready"
	case ByOperator:
		return "moved by an operator"
	case ForBalance:
		return "moved by the placement strategy"
	case ForAllTypes:
		return "moved to even out the shards of all types"
	case ForLoad:
		return "moved to even out the load"
	}
	return "placed before this coordinator started"
}

// Obstacle is the reason why rebalancing doesn't move a shard. The numbers are part of the wire
// format.
type Obstacle uint8

// The obstacles to moving a shard; [Obstacle.String] describes each.
const (
	NoObstacle Obstacle = iota
	Stuck
	Lingering
	Pinned
	TooHeavy
	NoBudget
)

// String returns the obstacle in words, or "" if there is none.
func (o Obstacle) String() string {
	switch o {
	case Stuck:
		return "stays because an entity didn't stop at the last attempt"
	case Lingering:
		return "stays until its entities on former hosts have finished"
	case Pinned:
		return "stays where an operator has put it"
	case TooHeavy:
		return "stays because it would overload any host"
	case NoBudget:
		return "waits for the budget of moves"
	}
	return ""
}

// Account explains to operators why a shard is on its host, and what prevents it from moving.
type Account struct {
	Shard    uint32
	Reason   Reason
	Obstacle Obstacle
	// LingerGroups is the number of former hosts on which entities of the shard still work.
	LingerGroups uint32
	// Load is the shard's fraction of the measured load of all shards, in millionths. It is 0
	// without [LeastLoad].
	Load uint32
}

// String returns the explanation as text for operators.
func (a Account) String() string {
	parts := []string{a.Reason.String()}
	if a.LingerGroups > 0 {
		parts = append(parts, "some entities finish their work on a former host")
	}
	if a.Load > 0 {
		parts = append(parts, fmt.Sprintf("has %.1f %% of the load", float64(a.Load)/1e4))
	}
	if stays := a.Obstacle.String(); stays != "" {
		parts = append(parts, stays)
	}
	return strings.Join(parts, "; ")
}

// Accounts returns an explanation of the placement of each shard that has a host, sorted by shard
// number.
func (c *Coordinator) Accounts(now time.Time) (all []Account) {
	hosts, total := c.candidates(), c.totalLoad()
	heavy := settledLoad * total / float64(max(1, len(hosts)))
	for id := range c.Shards {
		s := &c.shards[id]
		if s.owner == nil {
			continue
		}
		a := Account{Shard: id, Reason: s.reason, Obstacle: c.obstacle(now, id), LingerGroups: uint32(len(s.lingerGroups))}
		if total > 0 {
			a.Load = uint32(1e6 * s.load / total)
		}
		if len(hosts) > 1 && s.load > heavy {
			a.Obstacle = cmp.Or(a.Obstacle, TooHeavy)
		}
		if slices.ContainsFunc(c.plan, func(m move) bool { return m.shard == id }) {
			a.Obstacle = cmp.Or(a.Obstacle, NoBudget)
		}
		all = append(all, a)
	}
	return all
}
