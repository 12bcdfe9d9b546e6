package cluster

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Reasons why a node is no longer in a cluster. Test the error of [Cluster.Err] for them
// with errors.Is.
var (
	// ErrLeft means that the node has left the cluster on request.
	ErrLeft = errors.New("left the cluster")
	// ErrDowned means that the node was declared dead, by itself or by other members. Restart the
	// process, which then joins as a new incarnation.
	ErrDowned = errors.New("declared dead")
	// ErrEvicted means that the other members removed the node while it was out of contact with
	// them. Restart the process.
	ErrEvicted = errors.New("removed by the other members")
	// ErrIncompatible means that the cluster refused the node. The wrapping error gives the reason.
	ErrIncompatible = errors.New("incompatible with the cluster")
	// ErrNotJoined means that the node found no cluster within [membership.Config.GiveUpAfter]. The
	// wrapping error lists each seed's answer.
	ErrNotJoined = errors.New("found no cluster")
	// ErrSuperseded means that the node's cluster has shut down in favour of another cluster of the
	// same name, or because its journal has fenced it; see [membership.Config.YieldFor]. Restart
	// the process, which then joins the other cluster.
	ErrSuperseded = errors.New("gave way to another cluster of the same name")
	// ErrFailed means that the actor that runs this node's membership protocol has failed.
	ErrFailed = errors.New("membership failed")
)

// ErrNoMember is returned when a command names an address that belongs to no member.
var ErrNoMember = errors.New("no such member")

// Exit codes returned by [ExitCode].
const (
	// ExitLeft is the exit code after the node has left gracefully, or if there was no error.
	ExitLeft = 0
	// ExitError is the exit code for [ErrFailed], and for any error that is unrelated to
	// membership.
	ExitError = 1
	// ExitDowned is the exit code for [ErrDowned], [ErrEvicted] and [ErrSuperseded]. Restart the
	// process.
	ExitDowned = 3
	// ExitIncompatible is the exit code for [ErrIncompatible]. A restart doesn't help until the
	// configuration has been changed.
	ExitIncompatible = 4
	// ExitNotJoined is the exit code for [ErrNotJoined]. Restart the process later.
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

var errLeaseStore = errors.New("the node couldn't reach the lease store")

// membershipEnd describes why a node's membership has ended.
type membershipEnd struct {
	reason membership.Reason
	detail error // further explanation, which may wrap a cause; nil if there is none
	// survivors holds the addresses of the former members that must be reachable before the node
	// restarts; see [Cluster.awaitSurvivors].
	survivors []string
}

// newMembershipEnd combines the membership core's reason and detail with storeErr, the failure of the
// lease store that has led to the end. detail may be empty, and storeErr nil.
func newMembershipEnd(reason membership.Reason, detail string, storeErr error) *membershipEnd {
	e := &membershipEnd{reason: reason}
	switch {
	case storeErr != nil && detail != "":
		e.detail = fmt.Errorf("%s; %w: %w", detail, errLeaseStore, storeErr)
	case storeErr != nil:
		e.detail = fmt.Errorf("%w: %w", errLeaseStore, storeErr)
	case detail != "":
		e.detail = errors.New(detail)
	}
	return e
}

func (e *membershipEnd) event() membership.Ended {
	if e.detail == nil {
		return membership.Ended{Reason: e.reason}
	}
	return membership.Ended{Reason: e.reason, Detail: e.detail.Error()}
}

func (e *membershipEnd) err(self membership.Node) error {
	err := fmt.Errorf("node %v: %w", self, reasonErrors[e.reason])
	if e.detail != nil {
		err = fmt.Errorf("%w: %w", err, e.detail)
	}
	return err
}
