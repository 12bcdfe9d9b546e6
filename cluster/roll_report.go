package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/roll"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/ownaddr"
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

// rollWaits explains, for each state of the roll, why a node doesn't form a cluster.
var rollWaits = map[roll.State]string{
	roll.Outside: "it asks the database whether a cluster is running",
	roll.Calling: "the database lists members that may still be running; this is normal after a crash or a restore, " +
		"and the node forms a cluster unless one of them answers within " + roll.CallFor.String(),
	roll.Refused: "a running cluster has answered through the database, but this node can't reach it: check the seeds or the discovery, " +
		"and the firewalls and proxies between the nodes; to start a separate cluster, stop that one first, or use another database; " +
		"a program that only reads, such as a report, can run beside that cluster with store.owner: none",
}

// report publishes why the node waits, and logs each new reason.
func (r *rollReporter) report(ctx *actor.Context) {
	state, err, why := r.core.State(), r.core.Err(), ""
	if state == roll.Refused && r.answeredAt.IsZero() {
		r.answeredAt = ctx.Now()
	}
	isProblem := state == roll.Refused
	// An invited node doesn't want to form a cluster, but it may be unable to reach its inviter.
	cutOff := state == roll.Refused && r.obstacle != "" && *concurrent.Load(&r.c.obstacle) == ""
	switch {
	case r.discovers && (r.core.Blocks() || cutOff):
		why, isProblem = r.discoveryWait(ctx.Now())
	case r.core.Blocks():
		why = rollWaits[state]
	}
	concurrent.Store(&r.c.rollWait, &why)
	switch {
	case err != nil && state == roll.Member && r.discovers:
		// Without seeds, the database is a new node's only way to find this member.
		r.warnOfDatabase(ctx, "this member can't show through the database that it is running, so a new node that can use the database "+
			"could form a second cluster; if the password has changed, stop all nodes before you start new ones, "+
			"or start those with -seeds "+r.c.self.Addr)
	case err != nil && state == roll.Member:
		r.warnOfDatabase(ctx, "this member can't show through the database that it is running, so a node that is cut off could form a second cluster")
	case err != nil && r.discovers && why != "":
		r.warnOfDatabase(ctx, "the node can't find its cluster through the database, and keeps trying")
	case why == "" || why == r.logged || state == roll.Outside:
	case isProblem:
		r.logged = why
		ctx.Log().Warn().Msg("the node doesn't form a cluster: " + why)
	default:
		r.logged = why
		ctx.Log().Info().Msg("the node waits before it forms a cluster: " + why)
	}
}

// discoveryWait explains why a node that uses discovery through the database is in no cluster yet.
func (r *rollReporter) discoveryWait(now time.Time) (why string, isProblem bool) {
	switch state, err := r.core.State(), r.core.Err(); {
	case err != nil:
		return fmt.Sprintf("it can't find its cluster through the database: %v; %s", err, checkDatabase), true
	case state == roll.Outside:
		return rollWaits[state], false
	case state == roll.Calling || now.Sub(r.answeredAt) < invitationWithin:
		return "the database lists members; it joins them if one answers, and forms a cluster if none does within " + roll.RecallFor.String(), false
	}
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
		"; a program that only reads, such as a report, can run beside that cluster with -discovery none and store.owner: none", true
}

// observe notes the messages of the daemon that show why an invitation has had no effect.
func (r *rollReporter) observe(ctx *actor.Context, message any) {
	switch m := message.(type) {
	case membership.Invite:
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

// forms warns if the node is about to form a cluster although the database has failed.
func (r *rollReporter) forms(ctx *actor.Context) {
	if r.core.Err() != nil {
		r.warnedAt = time.Time{}
		r.warnOfDatabase(ctx, "the node forms a cluster although it can't ask the database whether one is running")
	}
}

const checkDatabase = "check the database, and the rights to its table of leases"

func (r *rollReporter) warnOfDatabase(ctx *actor.Context, consequence string) {
	if ctx.Now().Sub(r.warnedAt) >= rollWarnEvery {
		r.warnedAt = ctx.Now()
		ctx.Log().Warn().Err(r.core.Err()).Msg(consequence + "; " + checkDatabase)
	}
}
