package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// answer is the latest answer of a seed, or why there was none.
type answer struct {
	addr string
	text string // "refuses the connection …"
	told string // the text that was last logged

	otherProtocol bool // no connection is possible with the seed's release
}

const (
	noAnswer  = "doesn't answer"
	idleToo   = "is in no cluster either"
	inCluster = "is a member"
	// silentAfter is the number of rounds after which silence counts as an answer.
	silentAfter = 3
)

// heardOf records the latest answer of a seed.
func (c *Core) heardOf(addr, text string) {
	if c.joined() {
		return
	}
	if a := c.seeding.answerOf(addr); a != nil {
		a.text, a.otherProtocol = text, false
	}
}

// answerOf returns the answer of a seed, or nil for another address.
func (s seeding) answerOf(addr string) *answer {
	if i := slices.IndexFunc(s.answers, func(a answer) bool { return a.addr == addr }); i >= 0 {
		return &s.answers[i]
	}
	return nil
}

// tellAnswers logs the answers that have changed. It runs once per round of questions.
func (c *Core) tellAnswers() {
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
	if len(heard) == 0 {
		return "it is about to form one"
	}
	return strings.Join(heard, ", ") + "; check that the seeds run, can be reached under these addresses, " +
		"have the same secret or certificates, and that the first of them is up: only that one forms a cluster"
}

// unanswered handles a failed connection.
func (c *Core) unanswered(in NoAnswer) {
	if c.joined() {
		if in.Gone {
			c.rejectRemoved(Node{in.Addr, in.UID})
		} else {
			c.lost(in.Addr)
		}
		return
	}
	c.heardOf(in.Addr, in.Why)
	switch {
	case in.Refused:
		c.seedIsIdle(in.Addr, false)
	case in.Self:
		c.seedIsSelf(in.Addr)
	case in.OtherProtocol:
		c.seedHasOtherProtocol(in.Addr)
	}
}

// seedHasOtherProtocol ends this node once no seed is left that it could talk to. Until then
// another seed may still let it in.
func (c *Core) seedHasOtherProtocol(addr string) {
	a := c.seeding.answerOf(addr)
	if a == nil || c.seeding.phase != joinAsking {
		return
	}
	a.otherProtocol = true
	possible := func(seed string) bool { return !c.seeding.answerOf(seed).otherProtocol }
	if !slices.ContainsFunc(c.seeding.others, possible) && len(c.freshInviters()) == 0 {
		c.end(Incompatible, "seed "+a.addr+" "+a.text)
	}
}

// seedIsSelf handles a seed address that leads to this node, which is known by another
// address. It doesn't count as another seed. If it is the first one, no node can form a
// cluster, and only a new configuration helps.
func (c *Core) seedIsSelf(addr string) {
	i := slices.Index(c.seeding.others, addr)
	if c.seeding.phase != joinAsking || i < 0 {
		return
	}
	if addr == c.cfg.Seeds[0] {
		if !c.now.Before(c.seeding.begun.Add(c.cfg.SeedTimeout)) { // until then, another seed may turn out to be a member
			c.end(Incompatible, fmt.Sprintf("the first seed, %s, is this very node, which is known as %s: nobody can form the cluster; set Advertise to %s, or let all nodes list %s",
				addr, c.me.Addr, addr, c.me.Addr))
		}
		return
	}
	c.seeding.others = slices.Delete(slices.Clone(c.seeding.others), i, i+1)
	c.seeding.seeds--
}

// inviter is a member that has invited this node.
type inviter struct {
	by Node
	at time.Time
}

const maxInviters = 8

// invitedBy asks a member that has invited this node, as if it were a seed.
func (c *Core) invitedBy(by Node) {
	c.seeding.inviters = slices.DeleteFunc(c.seeding.inviters, func(i inviter) bool { return i.by.Addr == by.Addr })
	if len(c.seeding.inviters) < maxInviters {
		c.seeding.inviters = append(c.seeding.inviters, inviter{by, c.now})
		c.ask(by)
	}
}

// freshInviters drops invitations that haven't led to a join within SeedTimeout, and
// returns the others.
func (c *Core) freshInviters() []inviter {
	c.seeding.inviters = slices.DeleteFunc(c.seeding.inviters, func(i inviter) bool { return !c.now.Before(i.at.Add(c.cfg.SeedTimeout)) })
	return c.seeding.inviters
}
