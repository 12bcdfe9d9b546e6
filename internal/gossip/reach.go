package gossip

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Reachability is an immutable table of which members (the observers) can't reach which others (the
// subjects). Only an observer changes its own records, and each change increments that observer's
// version. A merge takes each observer's records from the table in which its version is higher. In
// the zero value, every member is reachable.
type Reachability struct {
	records []membership.Record // reports of unreachability, sorted by observer and then subject
	// versions holds each observer's change counter, sorted by observer. An entry remains after the
	// observer has withdrawn all its records.
	versions []observerVersion
}

type observerVersion struct {
	observer membership.Node
	version  uint64
}

func compareRecords(a, b membership.Record) int {
	return cmp.Or(a.Observer.Compare(b.Observer), a.Subject.Compare(b.Subject))
}

func compareVersions(a, b observerVersion) int { return a.observer.Compare(b.observer) }

// Status returns the status that observer reports for subject.
func (r Reachability) Status(observer, subject membership.Node) membership.ReachStatus {
	if i, ok := r.find(observer, subject); ok {
		return r.records[i].Status
	}
	return membership.Reachable
}

// Worst returns the worst status that any member reports for subject.
func (r Reachability) Worst(subject membership.Node) membership.ReachStatus {
	worst := membership.Reachable
	for _, rec := range r.records {
		if rec.Subject == subject {
			worst = max(worst, rec.Status)
		}
	}
	return worst
}

// Version returns how often observer has changed its records.
func (r Reachability) Version(observer membership.Node) uint64 {
	i, ok := slices.BinarySearchFunc(r.versions, observerVersion{observer: observer}, compareVersions)
	if !ok {
		return 0
	}
	return r.versions[i].version
}

func (r Reachability) find(observer, subject membership.Node) (int, bool) {
	return slices.BinarySearchFunc(r.records, membership.Record{Observer: observer, Subject: subject}, compareRecords)
}

// Change returns r with observer's status for subject set to s. Terminated is final.
// Setting the same status again changes nothing.
func (r Reachability) Change(observer, subject membership.Node, s membership.ReachStatus) Reachability {
	i, ok := r.find(observer, subject)
	if ok && (r.records[i].Status == s || r.records[i].Status == membership.Terminated) || !ok && s == membership.Reachable {
		return r
	}
	version := r.Version(observer) + 1
	next := Reachability{records: slices.Clone(r.records), versions: withVersion(r.versions, observer, version)}
	rec := membership.Record{Observer: observer, Subject: subject, Status: s, Version: version}
	switch {
	case !ok:
		next.records = slices.Insert(next.records, i, rec)
	case s == membership.Reachable: // the higher version keeps the old record from coming back
		next.records = slices.Delete(next.records, i, i+1)
	default:
		next.records[i] = rec
	}
	return next
}

func withVersion(versions []observerVersion, observer membership.Node, version uint64) []observerVersion {
	return mergeSorted(versions, []observerVersion{{observer, version}}, compareVersions,
		func(a, b observerVersion) observerVersion {
			return observerVersion{a.observer, max(a.version, b.version)}
		})
}

// Keep returns r without the records by or about nodes for which keep is false.
func (r Reachability) Keep(keep func(membership.Node) bool) Reachability {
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
	both := func(a, b membership.Record) membership.Record { // records of equal versions are equal; max only keeps the merge symmetric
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
func (r Reachability) newerThan(o Reachability) []membership.Record {
	var out []membership.Record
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
