package gossip

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// answer describes a seed's latest response to this joining node, or why there was none. It is used
// for logs and errors.
type answer struct {
	addr string
	text string // the seed's response in words, such as "refuses the connection"
	told string // description of the seed's response that was last logged

	otherProtocol bool // the seed has no protocol version in common with this node
}

const (
	noAnswer  = "doesn't answer"
	idleToo   = "is in no cluster either"
	inCluster = "is a member"
	// silentAfter is the number of unanswered requests after which a seed's silence is logged.
	silentAfter = 3
)

// recordSeedAnswer stores text as the description of the latest response from the seed at addr.
func (c *Core) recordSeedAnswer(addr, text string) {
	if c.joined() {
		return
	}
	if a := c.seeding.answerOf(addr); a != nil {
		a.text, a.otherProtocol = text, false
	}
}

// answerOf returns the latest response of the seed at addr, or nil if addr isn't one of the other
// seeds.
func (s seeding) answerOf(addr string) *answer {
	if i := slices.IndexFunc(s.answers, func(a answer) bool { return a.addr == addr }); i >= 0 {
		return &s.answers[i]
	}
	return nil
}

// logSeedAnswers logs each seed's response if it has changed since it was last logged. It runs once
// per round of requests to the seeds.
func (c *Core) logSeedAnswers() {
	for i := range c.seeding.answers {
		a := &c.seeding.answers[i]
		if a.text == noAnswer && c.now.Before(c.seeding.since.Add(silentAfter*c.cfg.AskEvery)) || a.text == a.told {
			continue
		}
		a.told = a.text
		text := fmt.Sprintf("seed %s %s", a.addr, a.text)
		if a.text == idleToo || a.text == inCluster {
			c.out = append(c.out, Note{text})
			continue
		}
		c.out = append(c.out, Warning{text})
	}
}

// JoinPending explains why this node isn't in a cluster yet, with the latest answer of
// each seed. It returns "" once the node has joined or ended, or if it wasn't told to
// join.
func (c *Core) JoinPending() string {
	if c.joined() || c.ended || c.seeding.phase == joinIdle {
		return ""
	}
	return c.seeding.pending()
}

// pending explains why a node isn't in a cluster yet, and what to do about it.
func (s seeding) pending() string {
	if s.phase == joinWaiting {
		return fmt.Sprintf("%s is a member but doesn't let this node in: look there for the reason, "+
			"such as an older incarnation of this address that can't be removed while somebody is unreachable, or a shutdown of the whole cluster", s.target.Addr)
	}
	var heard []string
	for _, a := range s.answers {
		heard = append(heard, a.addr+" "+a.text)
	}
	if len(heard) == 0 && len(s.inviters) > 0 {
		return fmt.Sprintf("the member %s has invited it, and hasn't answered its request yet", s.inviters[0].by.Addr)
	}
	if len(heard) == 0 {
		return "it is about to form one"
	}
	return strings.Join(heard, ", ") + "; check that the seeds run, can be reached under these addresses, " +
		"have the same secret or certificates, and that the first of them is up: only that one forms a cluster"
}

// unanswered handles a failed attempt to connect to in.Addr. A joining node records the failure as
// that seed's response; a refused connection counts as a seed that is in no cluster. A member
// instead adjusts when it next probes the address, if that belongs to a seed, and checks for a
// split cluster if the peer has declared it dead.
func (c *Core) unanswered(in NoAnswer) {
	if c.joined() {
		if in.Gone {
			c.rejectRemoved(membership.Node{Addr: in.Addr, UID: in.UID})
		} else {
			c.lost(in.Addr)
		}
		return
	}
	c.recordSeedAnswer(in.Addr, in.Why)
	switch {
	case in.Gone:
		c.refusedForGood(membership.Node{Addr: in.Addr, UID: in.UID}, in.Required)
	case in.Refused:
		c.seedIsIdle(in.Addr, false)
	case in.Self:
		c.seedIsSelf(in.Addr)
	case in.OtherProtocol:
		c.seedHasOtherProtocol(in.Addr)
	}
}

// seedHasOtherProtocol records that the seed at addr has no protocol version in common with this
// node. The node shuts down as [membership.Incompatible] once that holds for all other seeds, unless a member
// has recently invited it.
func (c *Core) seedHasOtherProtocol(addr string) {
	a := c.seeding.answerOf(addr)
	if a == nil || c.seeding.phase != joinAsking {
		return
	}
	a.otherProtocol = true
	possible := func(seed string) bool { return !c.seeding.answerOf(seed).otherProtocol }
	if !slices.ContainsFunc(c.seeding.others, possible) && len(c.freshInviters()) == 0 {
		c.end(membership.Incompatible, "seed "+a.addr+" "+a.text)
	}
}

// seedIsSelf handles the discovery that the seed address addr leads to this node, although the node
// advertises a different address. Normally it just drops addr from the seeds to contact.
//
// If addr is the first seed, the configuration is wrong: only the node that advertises that address
// may form a new cluster, and no node does. This node then shuts down with an error if it hasn't
// found an existing cluster within SeedTimeout.
func (c *Core) seedIsSelf(addr string) {
	i := slices.Index(c.seeding.others, addr)
	if c.seeding.phase != joinAsking || i < 0 {
		return
	}
	if addr == c.cfg.Seeds[0] {
		// Wait for SeedTimeout first, because another seed may turn out to be in a cluster.
		if !c.now.Before(c.seeding.begun.Add(c.cfg.SeedTimeout)) {
			c.end(membership.Incompatible, fmt.Sprintf("the first seed, %s, is this very node, which is known as %s: nobody can form the cluster; set the advertised address (cluster.advertise) to %s, or let all nodes list %s",
				addr, c.me.Addr, addr, c.me.Addr))
		}
		return
	}
	c.seeding.others = slices.Delete(slices.Clone(c.seeding.others), i, i+1)
	c.seeding.seeds--
}

// inviter records which member has invited this node to join its cluster, and when.
type inviter struct {
	by membership.Node
	at time.Time
}

const maxInviters = 8

// invitedBy records an invitation from a member. If this node is looking for a cluster, it also
// sends that member an [InitJoin] as if it were a seed.
func (c *Core) invitedBy(by membership.Node) {
	others := slices.DeleteFunc(c.seeding.inviters, func(i inviter) bool { return i.by.Addr == by.Addr })
	c.seeding.inviters = append(others[max(len(others)+1-maxInviters, 0):], inviter{by, c.now})
	if c.seeding.phase == joinAsking {
		c.ask(by)
	}
}

// freshInviters drops invitations that haven't led to a join within SeedTimeout, and
// returns the others.
func (c *Core) freshInviters() []inviter {
	c.seeding.inviters = slices.DeleteFunc(c.seeding.inviters, func(i inviter) bool { return !c.now.Before(i.at.Add(c.cfg.SeedTimeout)) })
	return c.seeding.inviters
}
