package roll

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// presence is what the network has shown about a listed member.
type presence uint8

const (
	silent  presence = iota // no attempt to reach it has had a definite outcome, or the last one has failed
	running                 // it has accepted a connection or answered, and no attempt has failed since
	gone                    // nothing listens at its address, or another process does
)

// target is a listed member that may still be running.
type target struct {
	node     membership.Node
	presence presence
}

// search is the state with which a node that is in no cluster looks for the listed members on the
// network. Silence in the database doesn't show that they are dead: they may have an outdated
// password, or no store at all.
type search struct {
	listed  []listedMember // the list of members as last read
	targets []target
	isDue   bool // whether the driver has yet to be asked for the probes of the latest round

	silence time.Duration // how long no target has been running
	seenAt  time.Time     // when silence was last updated; zero after a database error
	found   bool          // whether a target has ever been running
}

// setList derives the targets from the list of members. An address can only be probed from another
// one. And if the roll is empty, the members that were on it have withdrawn, so a start after a
// graceful stop needn't wait for addresses that may never answer again.
func (s *search) setList(list []listedMember, self string, rollIsEmpty bool) {
	before := s.targets
	s.listed, s.targets = list, nil
	for _, m := range list {
		if m.Addr == self || m.onRoll && rollIsEmpty {
			continue
		}
		t := target{node: m.Node}
		if i := slices.IndexFunc(before, func(t target) bool { return t.node == m.Node }); i >= 0 {
			t = before[i]
		} else {
			s.silence = 0
		}
		s.targets = append(s.targets, t)
	}
}

// advance measures the silence in a round whose call has been unanswered for the given time.
func (s *search) advance(now time.Time, active bool, unanswered time.Duration) {
	switch {
	case !active:
		s.silence = unanswered // so that the search doesn't prolong the call
	case s.runningAddr() != "":
		s.silence = 0
	case !s.seenAt.IsZero():
		s.silence += min(now.Sub(s.seenAt), Timeout) // this process may have been paused
	}
	s.isDue, s.seenAt = active && len(s.targets) > 0, now
}

// note records the outcome of an attempt to reach addr. uid is the incarnation that has answered, or 0.
// If that isn't the listed member, the member's presence becomes otherwise.
func (s *search) note(addr string, uid uint64, otherwise presence) {
	for i := range s.targets {
		switch t := &s.targets[i]; {
		case t.node.Addr != addr:
		case t.node.UID == uid:
			t.presence, s.silence, s.found = running, 0, true
		case t.presence != gone: // a process that has exited doesn't return
			t.presence = otherwise
		}
	}
}

// runningAddr returns the address of a target that is running, or "".
func (s *search) runningAddr() string {
	if i := slices.IndexFunc(s.targets, func(t target) bool { return t.presence == running }); i >= 0 {
		return s.targets[i].node.Addr
	}
	return ""
}

// isOver reports whether all targets count as dead.
func (s *search) isOver() bool {
	wait := CallFor
	if s.found {
		wait = RecallFor
	}
	allGone := !slices.ContainsFunc(s.targets, func(t target) bool { return t.presence != gone })
	return allGone || s.runningAddr() == "" && s.silence >= wait
}

// takeProbe returns the probes of the latest round, once.
func (s *search) takeProbe() Effect {
	if !s.isDue {
		return nil
	}
	s.isDue = false
	var p Probe
	for _, t := range s.targets {
		p.Nodes = append(p.Nodes, t.node)
	}
	return p
}
