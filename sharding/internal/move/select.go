package move

import "slices"

// Service specifies which messages an entity may receive while it is waiting to move. Each level
// includes the messages of the lower levels.
type Service uint8

// The levels of service.
const (
	// ServeNone delivers no messages; they all wait for the next host.
	ServeNone Service = iota
	// ServeDependents delivers only asks from dependents, together with the earlier messages that
	// those asks must not overtake. A dependent is an entity that must stop by a deadline itself,
	// and can't finish without the answer.
	ServeDependents
	// ServeReads delivers read-only requests, in addition to the asks of [ServeDependents].
	ServeReads
	// ServeAll delivers every message.
	ServeAll
)

// Source is a small hash of the node from which a message was sent. Several nodes may have the same
// Source, and zero matches any node. Most messages don't identify their sender, so all messages of
// one Source are kept in order as if they had one sender.
type Source uint8

// SourceMax is the highest Source.
const SourceMax = 127

// SourceOf returns the Source of the node whose incarnation has the random id uid.
func SourceOf(uid uint64) Source { return Source(1 + uid%SourceMax) }

// MayEqual reports whether messages from s and from other may have the same sender.
func (s Source) MayEqual(other Source) bool { return s == other || s == 0 || other == 0 }

// Request describes a buffered message for [Service.Select].
type Request struct {
	Source Source
	// Needs is the lowest level of Service at which the message is delivered.
	Needs Service
	// Outside is set if the sender isn't an actor, and so can't be an entity that is being handed
	// off.
	Outside bool
}

// Select chooses which of the buffered messages of a moving entity are delivered now, instead of
// waiting for the next host. The result has one element for each message in waiting. Two rules
// preserve each sender's order:
//
//   - An ask from an entity that needs the answer in order to stop (see [ServeDependents]) can't
//     wait. Earlier messages that may have the same sender are therefore delivered with it.
//   - A read-only request can wait. It stays buffered if an earlier message that may have the same
//     sender stays buffered.
func (s Service) Select(waiting []Request) []bool {
	admitted := make([]bool, len(waiting))
	if s == ServeNone {
		return admitted
	}
	var dependents, broughtAlong, held sources
	for i, r := range slices.Backward(waiting) {
		switch {
		case r.Needs == ServeDependents:
			admitted[i] = true
			dependents.add(r.Source)
		case broughtAlong.mayHave(r.Source) || !r.Outside && dependents.mayHave(r.Source):
			admitted[i] = true
			broughtAlong.add(r.Source)
		}
	}
	for i, r := range waiting {
		admitted[i] = admitted[i] || r.Needs <= s && !held.mayHave(r.Source)
		if !admitted[i] {
			held.add(r.Source)
		}
	}
	return admitted
}

// sources is a set of Source values. It has at most one element per node.
type sources []Source

func (all sources) mayHave(s Source) bool { return slices.ContainsFunc(all, s.MayEqual) }

func (all *sources) add(s Source) {
	if !slices.Contains(*all, s) {
		*all = append(*all, s)
	}
}
