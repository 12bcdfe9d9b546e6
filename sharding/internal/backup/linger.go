package backup

import (
	"math"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Busy entities linger on their former host after their shard has moved. Their changes go to the new owner,
// which copies them together with its own.

// lateAnswer is an answer to a former owner, which is due when the change seq is safe.
type lateAnswer struct {
	to  membership.Node
	msg Message
	seq uint64
}

// replace handles the claim of a newer grant. The states of o become the copy with which this host answers.
func (n *Node) replace(o *owner, s *slot) {
	switch o.phase {
	case void, rejected:
		return
	case claiming:
		o.phase = rejected
		return
	case replaced:
	default:
		s.term, s.seq, s.witnesses = Term{o.Epoch, o.round}, math.MaxUint64, nil
		n.setCopy(s, o.states)
		n.setStates(o, nil)
		// The new owner still has to confirm what isn't safe yet, although it receives it with the copy.
		o.phase, o.full, o.acked, o.waiting, o.late = replaced, false, o.safe, nil, nil
		clear(o.dirty)
	}
	o.holder, o.successor, o.inFlight = s.claimant, s.fence, false
	n.advance(o)
}

func (n *Node) successorAnswered(o *owner, m *Message) {
	switch m.Kind {
	case LateSafe:
		o.confirm(m.Seq)
	case LateLost:
		o.phase = rejected
		clear(o.dirty)
		n.do(Effect{Action: Refused, Grant: o.Grant, Seq: o.seq, Err: ErrReplaced})
	}
}

// acceptLate handles the changes of a former owner.
func (n *Node) acceptLate(from membership.Node, m *Message) {
	o := n.owners[Grant{m.Shard, m.Other.Epoch}]
	// If the sender is gone, the claim may have ended without its states.
	if o == nil || o.phase >= replaced || !n.mayAnswer(from) {
		return
	}
	if o.phase == claiming {
		o.early = slices.DeleteFunc(o.early, func(e received) bool { return e.Term == m.Term })
		o.early = append(o.early, received{from, *m})
		return
	}
	answer := Message{Kind: LateSafe, Shard: m.Shard, Term: m.Term, Other: m.Other, Seq: m.Seq}
	latest, lingers := o.lingering[m.Term.Epoch]
	if !lingers && len(m.Changes) > 0 {
		answer.Kind = LateLost
		n.send(from, answer)
		return
	}
	if lingers {
		o.lingering[m.Term.Epoch] = max(latest, m.Seq)
	}
	// A repeated change must not be applied again, because its entity may have continued here.
	n.record(o, slices.DeleteFunc(slices.Clone(m.Changes), func(c Change) bool { return c.Seq <= latest }))
	o.late = append(o.late, lateAnswer{from, answer, o.seq})
	n.advance(o)
}

func (n *Node) answerLate(o *owner) {
	for ; len(o.late) > 0 && o.late[0].seq <= o.safe; o.late = o.late[1:] {
		n.send(o.late[0].to, o.late[0].msg)
	}
}
