package projection

import (
	"encoding/json"
	"slices"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// This file detects that a restore of the journal has lost events that a projection has already
// handled. Checking the projection's offset isn't enough: in PostgreSQL, offsets follow the order
// in which transactions began, but a restore loses those that committed last. The event at the
// offset may therefore survive while an earlier one is lost.
//
// Each writer of a journal commits in order, so if any handled event is lost, the last handled
// event of the same writer is lost too. A projection stores these last events, called witnesses,
// with its progress. After each claim, the journal checks that they still exist.

// A projection remembers the last events that it handled from each journal writer (its witnesses).
// Events don't name their writer, so they are grouped into lanes by node and slice, on the
// assumption that a node has the default of lanesPerNode writers. With another number, a lane mixes
// writers; keeping two witnesses per lane partly compensates for that.
const (
	lanesPerNode     = 4
	witnessesPerLane = 2
	maxWitnesses     = 64
)

// witnessed merges a batch of events into the witness list before, and returns the new list, newest
// first. Witnesses are the last handled commits of each journal writer, which are used to detect a
// restore.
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

// witnessedSource is the JSON value that is stored with the progress: the [source], and recently
// handled events (witnesses) for detecting a restore. Earlier releases ignore the witnesses.
type witnessedSource struct {
	source
	Witnesses []scan.Witness `json:"witnesses,omitempty"`
}

// witnesses returns the recently handled events that r lists for detecting a restore. It omits
// events beyond r's offset, because an earlier release may have rewound the progress without
// removing them.
func (r record) witnesses() []scan.Witness {
	var s witnessedSource
	_ = json.Unmarshal([]byte(r.source), &s) // a record without a source has none
	return slices.DeleteFunc(s.Witnesses, func(w scan.Witness) bool { return w.Commit > r.progress.Offset.Commit })
}
