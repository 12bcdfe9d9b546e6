package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/roll"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/remote"
)

const (
	// rollWarnEvery is the minimum interval between a node's warnings that it can't use the roll.
	rollWarnEvery = 10 * time.Minute
	// invitationWithin is how long a node waits for an invitation after a member's answer, before it
	// reports a problem.
	invitationWithin = 3 * time.Second
	// inviteWarnEvery is the minimum interval between a member's warnings that it can't reach a node
	// that it has invited. Remoting reports each of its many attempts.
	inviteWarnEvery = 30 * time.Second
)

// rollReporter explains, in the log and in the readiness check, why the roll keeps a node waiting.
// It runs within the daemon's turns.
type rollReporter struct {
	c         *Cluster
	core      *roll.Core
	discovers bool
	alone     bool // whether the node has neither other seeds nor a bootstrap

	logged   string    // the latest reason for waiting that was logged
	warnedAt time.Time // when a failure of the database was last logged

	answeredAt time.Time // when a member first answered this node's call
	inviter    string    // the address of the member that last invited this node
	// obstacle is a connection problem that explains why this node hasn't joined, or "". The first
	// one stays, because the members take turns at inviting, and each would cause another log line.
	obstacle string

	invited        []membership.Node // the nodes to which this member sent its latest invitations
	inviteWarnedAt time.Time
}

// readsBeside ends each explanation that a program which only reads may meet.
const readsBeside = "a program that only reads, such as a report, needs store.owner: none"

// namedMax is the number of members that an explanation names.
const namedMax = 3

// report publishes why the node waits, and logs each new reason.
func (r *rollReporter) report(ctx *actor.Context) {
	state, err, why, isProblem := r.core.State(), r.core.Err(), "", false
	if state == roll.Refused && r.answeredAt.IsZero() {
		r.answeredAt = ctx.Now()
	}
	// An invited node doesn't want to form a cluster, but it may be unable to reach its inviter.
	cutOff := r.discovers && state == roll.Refused && r.obstacle != "" && *concurrent.Load(&r.c.obstacle) == ""
	if r.core.Blocks() || cutOff {
		why, isProblem = r.explain(ctx.Now())
	}
	concurrent.Store(&r.c.rollWait, &why)
	switch {
	case err != nil && state == roll.Member && r.discovers:
		// Without seeds, the database is a new node's only way to find this member.
		r.warnOfDatabase(ctx, "this member can't show through the database that it is running, so new nodes can't find it; "+
			"if the password has changed, start them with -seeds "+r.c.self.Addr)
	case err != nil && state == roll.Member:
		r.warnOfDatabase(ctx, "this member can't show through the database that it is running, so a node that is cut off could form a second cluster")
	case err != nil && r.discovers && why != "":
		r.warnOfDatabase(ctx, "the node can't find its cluster through the database, and keeps trying")
	case err != nil && why != "":
		r.warnOfDatabase(ctx, "the node can't ask the database whether a cluster is running, and forms none until it can; "+readsBeside)
	case why == "" || why == r.logged || state == roll.Outside:
	case isProblem:
		r.logged = why
		ctx.Log().Warn().Msg("the node doesn't form a cluster: " + why)
	default:
		r.logged = why
		ctx.Log().Info().Msg("the node waits before it forms a cluster: " + why)
	}
}

// explain returns why the roll keeps the node from forming a cluster.
func (r *rollReporter) explain(now time.Time) (why string, isProblem bool) {
	switch state, err, running := r.core.State(), r.core.Err(), r.core.OutOfTouch(); {
	case err != nil && r.discovers:
		return fmt.Sprintf("it can't find its cluster through the database: %v; %s", err, checkDatabase), true
	case err != nil && state != roll.Refused:
		return fmt.Sprintf("it can't ask the database whether a cluster is running: %v; %s; %s", err, checkDatabase, readsBeside), true
	case state == roll.Outside:
		return "it asks the database whether a cluster is running", false
	case running != "":
		return r.explainOutOfTouch(running), true
	case r.discovers && (state == roll.Calling || now.Sub(r.answeredAt) < invitationWithin):
		return "the database lists members; it joins them if one answers, and forms a cluster if none does within " + roll.RecallFor.String(), false
	case r.discovers:
		return r.explainNoInvitation(), true
	case state == roll.Calling:
		return "the database lists members that may still be running; this is normal after a crash or a restore, " +
			"and the node forms a cluster unless one of them answers within " + roll.CallFor.String(), false
	}
	return r.explainAnswer(), true
}

// explainOutOfTouch explains the wait for the member at addr, which only answers over the network.
func (r *rollReporter) explainOutOfTouch(addr string) string {
	join := "to join it, pass -seeds " + addr
	if !r.discovers {
		// Other seeds would change the store's default owner.
		join = "stop it first, or join it with -discovery database -seeds " + addr + " and its store.owner"
	}
	return "the member " + addr + " is running, but doesn't answer through this database, perhaps because it has no store or an old password: " +
		join + "; if this database is a copy, give this node another secret"
}

// explainAnswer explains the wait of a node without discovery whose call a member has answered.
func (r *rollReporter) explainAnswer() string {
	why, addrs := "a running cluster has answered through the database", r.core.Answerers()
	if len(addrs) > 0 {
		why += " (running: " + strings.Join(addrs[:min(namedMax, len(addrs))], ", ")
		if slices.Contains(addrs, r.c.self.Addr) {
			why += "; another machine or container has this node's address"
		}
		why += ")"
	}
	if r.alone {
		return why + ", and this node starts when that cluster has stopped: " +
			"to run several replicas, or to update one without stopping it first, start all of them with -discovery database; " + readsBeside
	}
	return why + ", but this node can't reach it: check the firewalls and proxies between the nodes, and the seeds or the bootstrap, " +
		"which -discovery database can replace; to start a separate cluster, stop that one first, or use another database; " + readsBeside
}

// explainNoInvitation explains the wait of a node with discovery whose call a member has answered.
func (r *rollReporter) explainNoInvitation() string {
	self, cause := r.c.self.Addr, r.obstacle
	if cause == "" && ownaddr.IsLoopback(self) {
		cause = "its address " + self + " is on loopback, which members on other machines can't reach: leave -listen out, or name another address"
	} else if cause == "" {
		cause = "no member has reached its address " + self + ": unless that cluster is shutting down, " +
			"check the firewalls and the TLS settings, and behind NAT set -advertise"
	}
	if len(r.c.remote.Config().Secrets) == 0 {
		cause += "; this node has no shared secret, which the members may demand"
	}
	return "a running cluster has answered through the database, but " + cause +
		"; a program that only reads, such as a report, can run beside that cluster with -discovery none and store.owner: none"
}

// observe notes the messages of the daemon that show why an invitation has had no effect.
func (r *rollReporter) observe(ctx *actor.Context, message any) {
	switch m := message.(type) {
	case gossip.Invite:
		r.inviter = m.From.Addr
	case component.ConnectionRefused:
		r.obstacle = cmp.Or(r.obstacle, fmt.Sprintf("this node has refused a connection from %s: %s", m.Peer, m.Why))
	case remote.NotConnected:
		if m.Addr == r.inviter {
			r.obstacle = cmp.Or(r.obstacle, fmt.Sprintf("this node can't reach the member that has invited it: %s %s", m.Addr, m.Text))
		}
		wasInvited := slices.ContainsFunc(r.invited, func(n membership.Node) bool { return n.Addr == m.Addr })
		if _, isMember := r.c.State().At(m.Addr); isMember {
			r.invited = slices.DeleteFunc(r.invited, func(n membership.Node) bool { return n.Addr == m.Addr })
		} else if wasInvited {
			r.warnOfCaller(ctx, m.Addr, m.Text)
		}
	}
}

// warnOfCaller logs that the node at addr can't be invited. why continues a sentence whose subject
// is addr.
func (r *rollReporter) warnOfCaller(ctx *actor.Context, addr, why string) {
	if ctx.Now().Sub(r.inviteWarnedAt) >= inviteWarnEvery {
		r.inviteWarnedAt = ctx.Now()
		ctx.Log().Warn().Msgf("a node has asked through the database to join, but can't be invited: %s %s", addr, why)
	}
}

const checkDatabase = "check the database, and the rights to its table of leases"

func (r *rollReporter) warnOfDatabase(ctx *actor.Context, consequence string) {
	if ctx.Now().Sub(r.warnedAt) >= rollWarnEvery {
		r.warnedAt = ctx.Now()
		ctx.Log().Warn().Err(r.core.Err()).Msg(consequence + "; " + checkDatabase)
	}
}
