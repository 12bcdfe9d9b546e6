package cluster

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Reasons why a node is no longer in a cluster. Test the error of [Cluster.Err] for them
// with errors.Is.
var (
	// ErrLeft: the node was asked to leave and has left.
	ErrLeft = errors.New("left the cluster")
	// ErrDowned: the node was declared dead, by itself or by others. Restart the process:
	// it joins as a new incarnation.
	ErrDowned = errors.New("declared dead")
	// ErrEvicted: the other members removed the node while it couldn't hear them. Restart
	// the process.
	ErrEvicted = errors.New("removed by the other members")
	// ErrIncompatible: the cluster refused the node; the error says why.
	ErrIncompatible = errors.New("incompatible with the cluster")
	// ErrNotJoined: the node found no cluster within [membership.Config.GiveUpAfter]; the
	// error says what each seed answered.
	ErrNotJoined = errors.New("found no cluster")
	// ErrSuperseded: the node's cluster gave way to another one of the same name, or was fenced by its
	// journal; see [membership.Config.YieldFor]. Restart the process: it joins the other cluster.
	ErrSuperseded = errors.New("gave way to another cluster of the same name")
	// ErrFailed: the actor that runs the membership of this node failed.
	ErrFailed = errors.New("membership failed")
)

// ErrNoMember: no member has the address in a command.
var ErrNoMember = errors.New("no such member")

// Exit codes returned by [ExitCode].
const (
	// ExitLeft: the node has left in order, or there was no error.
	ExitLeft = 0
	// ExitError: any error that isn't about the membership, or [ErrFailed].
	ExitError = 1
	// ExitDowned: [ErrDowned], [ErrEvicted] or [ErrSuperseded]. Restart the process.
	ExitDowned = 3
	// ExitIncompatible: [ErrIncompatible]. A restart doesn't help: change the
	// configuration.
	ExitIncompatible = 4
	// ExitNotJoined: [ErrNotJoined]. Restart the process later.
	ExitNotJoined = 5
)

// ExitCode returns the exit code for a process whose node ended with err, so that a
// process supervisor knows what to do. It doesn't exit.
func ExitCode(err error) int {
	switch {
	case err == nil || errors.Is(err, ErrLeft):
		return ExitLeft
	case errors.Is(err, ErrDowned) || errors.Is(err, ErrEvicted) || errors.Is(err, ErrSuperseded):
		return ExitDowned
	case errors.Is(err, ErrIncompatible):
		return ExitIncompatible
	case errors.Is(err, ErrNotJoined):
		return ExitNotJoined
	}
	return ExitError
}

var reasonErrors = map[membership.Reason]error{
	membership.Left: ErrLeft, membership.Downed: ErrDowned, membership.Evicted: ErrEvicted,
	membership.Incompatible: ErrIncompatible, membership.Failed: ErrFailed,
	membership.NotJoined: ErrNotJoined, membership.Superseded: ErrSuperseded,
}

func endError(self membership.Node, e membership.Ended) error {
	err := fmt.Errorf("node %v: %w", self, reasonErrors[e.Reason])
	if e.Detail != "" {
		err = fmt.Errorf("%w: %s", err, e.Detail)
	}
	return err
}
