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
	// Version is the value of the observer's change counter ([Reachability.Version]) when it wrote
	// the record.
	Version uint64
}

// Reachability is an immutable table of which members (the observers) can't reach which others (the
// subjects). Only an observer changes its own records, and each change increments that observer's
// version. A merge takes each observer's records from the table in which its version is higher. In
// the zero value, every member is reachable.
type Reachability struct {
	records []Record // reports of unreachability, sorted by observer and then subject
	// versions holds each observer's change counter, sorted by observer. An entry remains after the
	// observer has withdrawn all its records.
	versions []observerVersion
}

type observerVersion struct {
	observer Node
	version  uint64
}

func compareRecords(a, b Record) int {
	return cmp.Or(a.Observer.Compare(b.Observer), a.Subject.Compare(b.Subject))
}

func compareVersions(a, b observerVersion) int { return a.observer.Compare(b.observer) }

// Records returns all records, ordered by observer, then subject. None of them has status
// Reachable. The caller must not change the slice.
func (r Reachability) Records() []Record { return r.records }

// Status returns the status that observer reports for subject.
func (r Reachability) Status(observer, subject Node) ReachStatus {
	if i, ok := r.find(observer, subject); ok {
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

// Version returns how often observer has changed its records.
func (r Reachability) Version(observer Node) uint64 {
	i, ok := slices.BinarySearchFunc(r.versions, observerVersion{observer: observer}, compareVersions)
	if !ok {
		return 0
	}
	return r.versions[i].version
}

func (r Reachability) find(observer, subject Node) (int, bool) {
	return slices.BinarySearchFunc(r.records, Record{Observer: observer, Subject: subject}, compareRecords)
}

// Change returns r with observer's status for subject set to s. Terminated is final.
// Setting the same status again changes nothing.
func (r Reachability) Change(observer, subject Node, s ReachStatus) Reachability {
	i, ok := r.find(observer, subject)
	if ok && (r.records[i].Status == s || r.records[i].Status == Terminated) || !ok && s == Reachable {
		return r
	}
	version := r.Version(observer) + 1
	next := Reachability{records: slices.Clone(r.records), versions: withVersion(r.versions, observer, version)}
	rec := Record{observer, subject, s, version}
	switch {
	case !ok:
		next.records = slices.Insert(next.records, i, rec)
	case s == Reachable: // the higher version keeps the old record from coming back
		next.records = slices.Delete(next.records, i, i+1)
	default:
		next.records[i] = rec
	}
	return next
}

// assembleReach returns the table in which the first node of each pair reports the second
// as unreachable.
func assembleReach(pairs [][2]Node) Reachability {
	slices.SortFunc(pairs, func(a, b [2]Node) int { return cmp.Or(a[0].Compare(b[0]), a[1].Compare(b[1])) })
	var r Reachability
	for _, p := range slices.Compact(pairs) {
		last := len(r.versions) - 1
		if last < 0 || r.versions[last].observer != p[0] {
			r.versions = append(r.versions, observerVersion{observer: p[0]})
			last++
		}
		r.versions[last].version++
		r.records = append(r.records, Record{p[0], p[1], Unreachable, r.versions[last].version})
	}
	return r
}

func withVersion(versions []observerVersion, observer Node, version uint64) []observerVersion {
	return mergeSorted(versions, []observerVersion{{observer, version}}, compareVersions,
		func(a, b observerVersion) observerVersion {
			return observerVersion{a.observer, max(a.version, b.version)}
		})
}

// Keep returns r without the records by or about nodes for which keep is false.
func (r Reachability) Keep(keep func(Node) bool) Reachability {
	var out Reachability
	for _, rec := range r.records {
		if keep(rec.Observer) && keep(rec.Subject) {
			out.records = append(out.records, rec)
		}
	}
	for _, v := range r.versions {
		if keep(v.observer) {
			out.versions = append(out.versions, v)
		}
	}
	return out
}

// Merge combines r and o. For each observer, it keeps the records from the table in which that
// observer's version is higher.
func (r Reachability) Merge(o Reachability) Reachability {
	both := func(a, b Record) Record { // records of equal versions are equal; max only keeps the merge symmetric
		a.Status, a.Version = max(a.Status, b.Status), max(a.Version, b.Version)
		return a
	}
	return Reachability{
		records: mergeSorted(r.newerThan(o), o.newerThan(r), compareRecords, both),
		versions: mergeSorted(r.versions, o.versions, compareVersions, func(a, b observerVersion) observerVersion {
			return observerVersion{a.observer, max(a.version, b.version)}
		}),
	}
}

// newerThan returns the records of r whose observer has at least as high a version in r as in o.
func (r Reachability) newerThan(o Reachability) []Record {
	var out []Record
	for _, rec := range r.records {
		if r.Version(rec.Observer) >= o.Version(rec.Observer) {
			out = append(out, rec)
		}
	}
	return out
}

func (r Reachability) equal(o Reachability) bool {
	return slices.Equal(r.records, o.records) && slices.Equal(r.versions, o.versions)
}
