package projection

import (
	"encoding/json"
	"slices"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// In PostgreSQL, offsets follow the order in which transactions began, but a restore loses those that committed last.
// So the event at a projection's offset may survive while an earlier one is lost. Each writer of a journal commits
// in order, so if any handled event is lost, the last handled event of its writer is lost too. A projection stores
// such events as witnesses with its progress, and has the journal check them after each claim.

// The lanes stand for the writers, which a reader doesn't know. A node has lanesPerNode writers by default. With other
// numbers a lane mixes writers, which the second witness of a lane makes up for in part.
const (
	lanesPerNode     = 4
	witnessesPerLane = 2
	maxWitnesses     = 64
)

// witnessed returns the witnesses after a batch, newest first.
func witnessed(before []scan.Witness, events []Event) []scan.Witness {
	var all []scan.Witness
	perLane := map[uint16]int{}
	add := func(w scan.Witness) {
		if len(all) < maxWitnesses && perLane[w.Lane] < witnessesPerLane && !slices.ContainsFunc(all, w.SameCommit) {
			perLane[w.Lane]++
			all = append(all, w)
		}
	}
	for i, e := range slices.Backward(events) {
		if i == 0 || e.Offset.Commit != events[i-1].Offset.Commit {
			slice := persistence.SliceOf(e.PersistenceID)
			add(scan.Witness{Commit: e.Offset.Commit, Slice: slice, Lane: uint16(e.Epoch.Node*lanesPerNode) + uint16(slice%lanesPerNode)})
		}
	}
	for _, w := range before {
		add(w)
	}
	return all
}

// witnessedSource is the stored form of a source with witnesses. Earlier releases ignore the witnesses.
type witnessedSource struct {
	source
	Witnesses []scan.Witness `json:"witnesses,omitempty"`
}

// witnesses returns those of a record. An earlier release may have rewound the progress without removing them.
func (r record) witnesses() []scan.Witness {
	var s witnessedSource
	_ = json.Unmarshal([]byte(r.source), &s) // a record without a source has none
	return slices.DeleteFunc(s.Witnesses, func(w scan.Witness) bool { return w.Commit > r.progress.Offset.Commit })
}
