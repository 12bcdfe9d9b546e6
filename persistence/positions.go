package persistence

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// positionsKey is the key of an outcome that has positions in place of answers. In a checkpoint, the outcome's number
	// is the last event of a postponed erasure.
	positionsKey = outbox.PositionsKey
	// maxPositions is how many logs an actor has positions for. It forgets the log that has been silent the
	// longest.
	maxPositions = 4096
)

// positions has, for each log of a feed, the last record that was dealt with; the most recent comes last.
// Package relay passes on a record only after the earlier ones, so a record up to that position is a
// duplicate. Positions don't share the window of remembered commands, from which other commands would
// evict them.
type positions []logPosition

type logPosition struct {
	log string
	at  relay.Position
}

// includes reports whether p has a position in log that isn't before at.
func (p positions) includes(log string, at relay.Position) bool {
	return slices.ContainsFunc(p, func(one logPosition) bool { return one.log == log && !at.After(one.at) })
}

// merge returns p with newer positions. It reuses p.
func (p positions) merge(newer positions) positions {
	if len(p) == 0 {
		return slices.Clone(newer)
	}
	for _, n := range newer {
		p = append(slices.DeleteFunc(p, func(one logPosition) bool { return one.log == n.log }), n)
	}
	surplus := len(p) - maxPositions
	if surplus <= 0 {
		return p
	}
	return slices.DeleteFunc(p, func(one logPosition) bool {
		evicts := surplus > 0 && !one.isOfOutbox()
		if evicts {
			surplus--
		}
		return evicts
	})
}

// The logs of durable messages are never evicted. An entity has two for each type that sends to it, because an offset is too large
// for one position, and release 0.5 keeps only ordinary positions in its snapshots.
const (
	outboxPrefix = outbox.LogPrefix
	commitPrefix = outbox.CommitPrefix
	indexPrefix  = outbox.IndexPrefix
	// senderLog has no position. It says that the entity has stored a durable message, so that its deletions have to wait.
	senderLog = outboxPrefix + "s"
)

func (p logPosition) isOfOutbox() bool { return strings.HasPrefix(p.log, outboxPrefix) }

// hasSent reports whether the entity has ever stored a durable message.
func (p positions) hasSent() bool { return p.includes(senderLog, relay.Position{}) }

// offsetPositions returns the two positions of a durable message. Only the pair grows, so they must not be passed to latest.
func offsetPositions(log string, at outbox.Offset) positions {
	return positions{{commitPrefix + log, relay.Position{Offset: int64(at.Commit)}}, {indexPrefix + log, relay.Position{Offset: int64(at.Index)}}}
}

// includesOffset reports whether the entity has decided the durable message at an offset.
func (p positions) includesOffset(log string, at outbox.Offset) bool {
	var last outbox.Offset
	for _, one := range p {
		if rest, ok := strings.CutPrefix(one.log, commitPrefix); ok && rest == log {
			last.Commit = uint64(one.at.Offset)
		}
		if rest, ok := strings.CutPrefix(one.log, indexPrefix); ok && rest == log {
			last.Index = uint64(one.at.Offset)
		}
	}
	return !at.After(last)
}

// latest returns the later position of p and q for each log. It changes neither.
func (p positions) latest(q positions) positions {
	later := slices.DeleteFunc(slices.Clone(q), func(one logPosition) bool { return p.includes(one.log, one.at) })
	return slices.Clone(p).merge(later)
}

// record returns the stored form of p.
func (p positions) record() outcome {
	o := outcome{id: CommandID{Key: positionsKey}}
	for _, one := range p {
		o.answers = append(o.answers, answer{one.log, one.at.Append(nil)})
	}
	return o
}

// readPositions reverses record.
func readPositions(o outcome) (p positions) {
	for _, a := range o.answers {
		p = append(p, logPosition{a.name, relay.ReadPosition(wire.NewReader(a.payload))})
	}
	return p
}

// feedPositions is the part of an [entity] that recognises redelivered records by their positions.
type feedPositions struct {
	store     *storage
	known     positions  // of the records that are dealt with
	unsaved   positions  // of refused records and of deliveries without events; not yet stored
	confirmed *confirmed // nil until the second persistence id is read, and after a failed write
}

var errRefusedBefore = errors.New("the entity has refused the record before deleting its data; skip the record, or publish it again")

// isDuplicate reports whether the entity has dealt with a record.
func (f *feedPositions) isDuplicate(record *relay.Step) bool {
	if f.confirmed != nil && f.confirmed.positions.includes(record.Origin()) {
		return true
	}
	return f.known.includes(record.Origin()) || record.IsConfirmed()
}

// wasRefused reports whether the entity has refused a record before a deletion.
func (f *feedPositions) wasRefused(record *relay.Step) bool {
	log, at := record.Origin()
	return f.known.includes(log+refusedSuffix, at)
}

// positionOf returns the position to store for a record, if any.
func (f *feedPositions) positionOf(record *relay.Step) positions {
	if !f.store.storesPositions() {
		return nil
	}
	log, at := record.Origin()
	return positions{{log, at}}
}

// with returns the positions as they will be once p is stored.
func (f *feedPositions) with(p positions) positions { return slices.Clone(f.known).merge(p) }

// apply lets a stored position take effect.
func (f *feedPositions) apply(p positions) {
	if p != nil {
		f.known = f.known.merge(p)
	}
}

// applyDeletion lets the result of collect take effect, which a deletion has stored.
func (f *feedPositions) applyDeletion(all positions) { f.known = all }

// appendRecord adds the positions to the records of a snapshot.
func (f *feedPositions) appendRecord(records []outcome) []outcome {
	if len(f.known) == 0 {
		return records
	}
	return append(records, f.known.record())
}
