package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/states"
)

// intake holds what the source has reported about a partition, until the partition's actor has loaded
// the partition's [history], compared the two, and saved the result. No record enters the window
// before that, because the history determines the names of the entities' positions, and the
// partition's next owner must know which names were used.
type intake struct {
	beginning *beginning // the argument of Sink.Begin; nil if the source hasn't called it
	hasBegun  bool       // beginning has been compared with the history
	fetches   []Fetch    // the fetches that wait to enter the window, oldest first

	journal  attempts // state of the load or save that the fetches wait for
	isLoaded bool
	mustSave bool
	// isStopped is set while the history contradicts the source, and an operator has to decide.
	// isAccepted is set from the operator's Resume until the comparison has been repeated.
	isStopped, isAccepted bool
}

// isProgressing reports whether a drain should wait for the first attempt to load or save the history.
func (in *intake) isProgressing() bool { return in.journal.busy && in.journal.failures == 0 }

// admit moves the waiting fetches into the window, as far as the partition's history allows.
func (p *partition) admit(ctx *actor.Context) {
	in, admitted := &p.intake, 0
	defer func() { in.fetches = slices.Delete(in.fetches, 0, admitted) }()
	for !in.isStopped && !in.journal.busy {
		mustBegin := in.beginning != nil && !in.hasBegun
		switch {
		case in.mustSave:
			p.useJournal(ctx, "stored in", p.saveHistory, func() { in.mustSave = false })
		case !mustBegin && admitted == len(in.fetches):
			return
		case !in.isLoaded && p.histories.exists():
			p.useJournal(ctx, "read from", p.loadHistory, func() { in.isLoaded = true })
		case mustBegin:
			h, gap := p.currentHistory().begin(*in.beginning)
			in.hasBegun = p.adopt(ctx, h, gap)
		case p.log == "":
			p.openTopic(ctx, in.fetches[admitted])
		case p.isRecreated(in.fetches[admitted]):
			p.dropTopic(ctx, in.fetches[admitted])
		default:
			p.add(in.fetches[admitted])
			admitted++
		}
	}
}

// useJournal runs work in the background, and calls then if it succeeds. Otherwise admit repeats the
// call after a backoff. Waiting for the journal costs little, because the entities need it too.
func (p *partition) useJournal(ctx *actor.Context, verb string, work func(context.Context) error, then func()) {
	p.intake.journal.busy = true
	actor.Go(ctx, func(c context.Context) (struct{}, error) { return struct{}{}, work(c) }, func(_ struct{}, err error) {
		// Hosts of release 0.11 can't store a history for this node. The feed must keep running beside
		// them, and a periodic save succeeds once one of them has been updated.
		if err == nil || errors.Is(err, states.ErrNoNotes) {
			p.intake.journal = attempts{}
			then()
		} else {
			p.retry(ctx, &p.intake.journal, fmt.Errorf("its history can't be %s the entities' journal: %w", verb, err), retryJournal{})
		}
		p.reportCondition(ctx)
		p.work(ctx)
	})
}

// adopt makes h the partition's history and returns true, unless there is a doubt that no operator has
// resolved. It then stops the partition and leaves the history unchanged, so that the partition's next
// owner stops too.
func (p *partition) adopt(ctx *actor.Context, h history, doubt error) bool {
	in := &p.intake
	if doubt != nil && !in.isAccepted {
		in.isStopped = true
		err := fmt.Errorf("partition %v: %w", p.id, doubt)
		p.fail(err)
		ctx.Log().Error().Str("feed", p.name).Err(err).Msg("partition stopped: it may not continue where the feed has left off")
		return false
	}
	p.changeHistory(func(history) history { return h })
	_, in.mustSave = p.unsavedHistory()
	in.isAccepted = false
	return true
}

// openTopic compares f, the first fetch of a topic in this assignment, with the history. It either
// chooses the names of the entities' positions, or stops the partition.
func (p *partition) openTopic(ctx *actor.Context, f Fetch) {
	before := p.currentHistory()
	h, unclear := before.identify(f)
	b := p.intake.beginning
	if b == nil {
		// A topic's first offset needn't be 0, so only the source can tell that a new topic has a gap.
		b = &beginning{offset: f.Records[0].Offset, isDefault: f.Unread && h.generation == before.generation}
	}
	h, doubt := h.begin(*b)
	if doubt != nil && unclear != nil { // one Resume accepts both, so the operator must see both
		doubt = fmt.Errorf("%w. Also, %w", doubt, unclear)
	}
	if !p.adopt(ctx, h, cmp.Or(doubt, unclear)) {
		return
	}
	p.gate.Reset()
	p.firstFetch, p.topicID, p.unread = ctx.Now(), f.TopicID, f.Unread && f.TopicID == ""
	p.log, p.alias = h.names(p.name, p.id, f.TopicID)
}

// isRecreated reports whether f was read from another topic than the earlier fetches. During an upgrade,
// only some brokers have ids, so a missing id is no sign of that.
func (p *partition) isRecreated(f Fetch) bool {
	return p.topicID != "" && f.TopicID != "" && f.TopicID != p.topicID
}

// dropTopic forgets the records and the progress of a topic that was deleted. f is the first fetch of
// its successor.
func (p *partition) dropTopic(ctx *actor.Context, f Fetch) {
	ctx.Log().Warn().Str("feed", p.name).Stringer("partition", p.id).Msg("the topic was deleted and created again; unconfirmed records of the old topic are dropped")
	old := p.window.abandon()
	p.forget(f.Records[0].Offset)
	p.free(old.records, old.bytes)
	p.window, p.log, p.stoppedSeq, p.oldest = newWindow(p.parallelism, p.window.stops), "", 0, -1
	p.intake.beginning = nil // it describes the old topic
	p.reportCondition(ctx)
}

// add puts the records of f into the window.
func (p *partition) add(f Fetch) {
	if p.topicID == "" {
		p.changeHistory(func(h history) history { return h.note(f) })
	}
	if p.topicID == "" && f.TopicID != "" {
		// The broker has just been upgraded. The name with the id comes first from now on, because a host
		// of release 0.11 stores only that one, and after a rollback its feed would look for it.
		p.topicID = f.TopicID
		if withID := logID(p.name, p.id, f.TopicID); withID != p.log {
			p.log, p.alias = withID, p.log
		}
	}
	p.window.add(f.Records)
}
