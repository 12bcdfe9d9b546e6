package move

import "slices"

// Service says which messages a moving entity may get. Each value includes the lower values.
type Service uint8

// The levels of service.
const (
	// ServeNone lets all messages wait for the next host.
	ServeNone Service = iota
	// ServeDependents admits the asks of entities in forced moves, which couldn't finish without the answers.
	ServeDependents
	// ServeReads also admits read-only requests.
	ServeReads
	// ServeAll admits every message.
	ServeAll
)

// Source stands for the node from which a message was sent. Several nodes may have the same Source, and zero stands for any
// node. Most messages don't name their sender, so all messages of one Source count as those of one sender.
type Source uint8

// SourceMax is the highest Source.
const SourceMax = 127

// SourceOf returns the Source of the node with a random id.
func SourceOf(uid uint64) Source { return Source(1 + uid%SourceMax) }

// MayEqual reports whether two messages may have the same sender.
func (s Source) MayEqual(other Source) bool { return s == other || s == 0 || other == 0 }

// Request describes a waiting message.
type Request struct {
	Source Source
	// Needs is the lowest Service that admits the message.
	Needs Service
	// Outside says that the sender is no actor, and so no dependent.
	Outside bool
}

// Admit reports for each of the waiting messages whether the entity gets it now. The ask of a dependent brings its sender's
// earlier messages along, whereas a read-only request waits behind them.
func (s Service) Admit(waiting []Request) []bool {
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

// sources is a set, which has at most one element for each node.
type sources []Source

func (all sources) mayHave(s Source) bool { return slices.ContainsFunc(all, s.MayEqual) }

func (all *sources) add(s Source) {
	if !slices.Contains(*all, s) {
		*all = append(*all, s)
	}
}
