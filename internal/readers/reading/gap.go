package reading

import (
	"context"
	"errors"
	"fmt"
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// gap is a range of intact events whose states can't be computed, because an earlier event is
// unusable. The range ends at the last event that the next snapshot includes. The snapshot supplies
// the state for that event, and the projection omits the others.
type gap struct {
	first, last uint64
	// firstChecksum is the checksum of the first event in a range for which the entity's state
	// can't be computed. It distinguishes a retry of that event from a different event with the
	// same sequence number.
	firstChecksum uint32
}

func gapFrom(e persistence.Event, last uint64) gap { return gap{e.Seq, last, e.Checksum()} }

// covers reports whether e is within the gap. A deletion event never is, because the state after it
// doesn't depend on earlier events.
func (g gap) covers(e persistence.Event) bool {
	return g.first <= e.Seq && e.Seq <= g.last && needsHistory(e)
}

// hides reports whether the projection must omit e, because the state after e can't be computed.
func (g gap) hides(e persistence.Event) bool { return g.covers(e) && e.Seq < g.last }

// maxSkips is the number of entities that [Skips] remembers. If an entity is evicted, one more of
// its events has to be skipped before the projection jumps to its next snapshot.
const maxSkips = 4096

// Skips remembers, for each entity, the last event that a projection has skipped on this node. It
// is safe for concurrent use.
type Skips struct {
	projection string
	byID       *lru.Cache[string, uint64]
}

// WatchSkips returns a [Skips] that records the events which the named projection skips, for as
// long as sys runs.
func WatchSkips(sys *actor.System, name string) (*Skips, error) {
	s := &Skips{projection: name}
	s.byID, _ = lru.New[string, uint64](maxSkips) // the size is positive
	return s, actor.Subscribe[projection.Skipped](sys, sys.NewRef("/skipped-events", s))
}

// Deliver implements [actor.Handler].
func (s *Skips) Deliver(msg any, _ actor.PID) error {
	if skipped, ok := msg.(projection.Skipped); ok && skipped.Name == s.projection {
		s.byID.Add(skipped.Event.PersistenceID, skipped.Event.Seq)
	}
	return nil
}

// mayLeaveOut reports whether the projection may skip an entity's events up to its next snapshot.
// failure is the error from rebuilding the entity's state before the event e.
//
// If stored data is damaged, the projection may skip. After an unknown event type or a panic in
// Evolve it normally may not, because a new release could fix those. It may, however, if it has
// already skipped an earlier event of this entity.
func (p *Projector) mayLeaveOut(e persistence.Event, failure error) bool {
	if !errors.Is(failure, errclass.ErrPermanent) || errors.Is(failure, states.ErrGone) {
		return false
	}
	skipped, ok := p.cfg.Skips.byID.Get(e.PersistenceID)
	return errors.Is(failure, persistence.ErrCorrupt) || ok && skipped < e.Seq
}

// crossGap sets the state of entity to the oldest usable snapshot that includes the event e, in
// order to get past an unusable earlier event. If there is no such snapshot, it returns an error
// that wraps cause.
func (p *Projector) crossGap(ctx context.Context, entity *projected, e persistence.Event, cause error) error {
	snapshots, err := p.snapshotsWith(ctx, e)
	if err != nil {
		return err
	}
	for _, seq := range slices.Backward(snapshots) {
		last, err := p.lastEventUpTo(ctx, e, seq)
		if err != nil {
			return err
		}
		entity.state, err = entity.cursor.Read(ctx, seq)
		if errors.Is(err, errclass.ErrPermanent) {
			continue
		}
		if err != nil {
			return err
		}
		entity.gap = gapFrom(e, last)
		p.copyAndMeasure(entity)
		if entity.gap.hides(e) {
			p.of.sys.Log().Warn().Str("projection", p.cfg.Name).Str("id", e.PersistenceID).Uint64("from", e.Seq).Uint64("to", last-1).Err(cause).
				Msg("a projection of states leaves out the events between an unusable event and the next snapshot")
		}
		return nil
	}
	return fmt.Errorf("%w; the state depends on that earlier event, and no later snapshot replaces it: repair that event, or skip this one too", cause)
}

// snapshotsWith returns the sequence numbers of the entity's snapshots that were taken at or after
// the event e, newest first.
func (p *Projector) snapshotsWith(ctx context.Context, e persistence.Event) (seqs []uint64, _ error) {
	stores := &p.of.cfg.Persistence
	// Ignore snapshots beyond the last stored event, because they include events that the journal
	// has lost.
	to, err := stores.Journal.HighestSeq(ctx, e.PersistenceID)
	if err != nil || stores.Snapshots == nil {
		return nil, err
	}
	for to >= e.Seq {
		snap, err := stores.Snapshots.LoadSnapshot(ctx, e.PersistenceID, to)
		if err != nil && !errors.Is(err, persistence.ErrCorrupt) {
			return nil, err
		}
		if err != nil || snap.Seq < e.Seq {
			break
		}
		seqs, to = append(seqs, snap.Seq), snap.Seq-1
	}
	return seqs, nil
}

// lastEventUpTo returns the sequence number of the last event between e and seq that isn't a
// bookkeeping record. It searches backwards in doubling steps.
//
// A projection that skips events up to a snapshot (a [gap]) receives the snapshot's state together
// with the gap's last event. Projections never receive bookkeeping records, so if the gap ended at
// one, that state would not be delivered.
func (p *Projector) lastEventUpTo(ctx context.Context, e persistence.Event, seq uint64) (last uint64, _ error) {
	for step := uint64(1); last == 0 && seq > e.Seq; step *= 2 {
		from := seq - min(step, seq-e.Seq) + 1
		for stored, err := range p.of.cfg.Persistence.Journal.Replay(ctx, e.PersistenceID, from, seq) {
			switch {
			case errors.Is(err, persistence.ErrCorrupt): // the unread events may have changed the state
				return seq, nil
			case err != nil:
				return 0, err
			case stored.Name != journals.HandledName:
				last = stored.Seq
			}
		}
		seq = from - 1
	}
	return max(last, e.Seq), nil
}
