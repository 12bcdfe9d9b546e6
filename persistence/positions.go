package persistence

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// positionsKey is the key of an outcome that has positions in place of answers. In a checkpoint, the outcome's number
	// is the last event of a postponed erasure.
	positionsKey = "\x00troupe.feed.positions"
	// positionsMax is how many logs an actor has positions for. It forgets the log that has been silent the
	// longest.
	positionsMax = 4096
)

// positions has, for each log of a feed, the last record that led to events; the most recent comes last.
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
	return p[max(0, len(p)-positionsMax):]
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

// feedPosition returns the position to store for the current command; none unless a feed has sent it, and
// the behaviour allows other events in its journal.
func (a *eventSourced[S, C, E]) feedPosition(ctx *actor.Context) positions {
	step := relay.OwnStep(ctx)
	if step == nil {
		return nil
	}
	if _, none := a.hooks.(relay.Positionless); none {
		return nil
	}
	log, at := step.Origin()
	return positions{{log, at}}
}

var (
	errUnhandled     = errors.New("the entity doesn't handle the command")
	errRefusedBefore = errors.New("the entity has refused the record before deleting its data; skip the record, or publish it again")
)
