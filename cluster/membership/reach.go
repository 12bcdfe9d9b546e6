package membership

import (
	"cmp"
	"slices"
)

// ReachStatus indicates whether one member can reach another.
type ReachStatus uint8

// The reachability statuses, from best to worst.
const (
	// Reachable is the default status. It isn't stored as a [Record].
	Reachable ReachStatus = iota
	// Unreachable means that the member has stopped answering heartbeats, but may recover.
	Unreachable
	// Terminated means that the member's incarnation is permanently gone. This status never
	// changes.
	Terminated
)

// Record is a report by the member Observer that it can't reach the member Subject.
type Record struct {
	Observer Node
	Subject  Node
	Status   ReachStatus
	// Version is the number of changes that the observer had made to its records when it wrote
	// this one.
	Version uint64
}

// Reachability is an immutable table of which members (the observers) can't reach which others (the
// subjects). In the zero value, every member is reachable.
type Reachability struct {
	records []Record // sorted by observer and then subject
}

// Records returns all records, ordered by observer, then subject. None of them has status
// Reachable. The caller must not change the slice.
func (r Reachability) Records() []Record { return r.records }

// Status returns the status that observer reports for subject.
func (r Reachability) Status(observer, subject Node) ReachStatus {
	if i, ok := slices.BinarySearchFunc(r.records, Record{Observer: observer, Subject: subject}, compareRecords); ok {
		return r.records[i].Status
	}
	return Reachable
}

// Worst returns the worst status that any member reports for subject.
func (r Reachability) Worst(subject Node) ReachStatus {
	worst := Reachable
	for _, rec := range r.records {
		if rec.Subject == subject {
			worst = max(worst, rec.Status)
		}
	}
	return worst
}

func compareRecords(a, b Record) int {
	return cmp.Or(a.Observer.Compare(b.Observer), a.Subject.Compare(b.Subject))
}
