package projection

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/persistence"
)

// Share specifies which parts of a projection one worker handles, when the projection is divided
// among several workers, such as those of sharding.StartDaemon. The number of workers may change:
// each part has its own progress, from which its new worker continues.
type Share struct {
	// Parts is the number of parts into which the projection is divided, 1 to
	// persistence.SliceCount. Workers beyond this number stay idle. It must never change: the parts
	// stop if their progress was stored for another number.
	Parts int
	// Index is the number of this worker, from 0 to Count-1, and Count is the total number of
	// workers.
	Index, Count int
}

// Of returns the index of the worker that handles the events of the persistence id. Send [WaitFor]
// requests for those events to that worker.
func (s Share) Of(id string) int { return s.worker(s.part(id)) }

// part returns the index of the part that contains the persistence id; see persistence.Filter.Part.
func (s Share) part(id string) int {
	return ((persistence.SliceOf(id)+1)*s.Parts - 1) / persistence.SliceCount
}

func (s Share) worker(part int) int { return part * s.Count / s.Parts }

func (s Share) check(cfg Config) error {
	what := ""
	switch {
	case s.Parts < 1 || s.Parts > persistence.SliceCount:
		what = fmt.Sprintf("Parts is %d; choose 1 to %d", s.Parts, persistence.SliceCount)
	case s.Index < 0 || s.Index >= s.Count:
		what = fmt.Sprintf("worker %d of %d; they are counted from 0", s.Index, s.Count)
	case cfg.Filter.FromSlice != 0 || cfg.Filter.EndSlice != 0:
		what = "Filter selects slices; leave that to the parts"
	case !cfg.Epoch.IsZero():
		what = "Epoch is set; a part may move to a worker with an older one"
	default:
		return cfg.Validate()
	}
	return fmt.Errorf("%w: projection %q: %s", persistence.ErrInvalid, cfg.Name, what)
}

// NewShare returns an actor that runs the parts of a projection that s assigns to one worker. Each
// part is a separate projection, named cfg.Name followed by "-" and the part's number; [Running]
// lists the parts on a node. The actor itself accepts only [WaitFor], for the events of its parts,
// and [CatchUp], which it answers with the status of the last part to catch up.
//
// The parts need no epoch. If a part briefly runs twice, only one instance can store the progress
// of each batch, so with [InTransaction] every event still takes effect once.
func NewShare(cfg Config, s Share) actor.Receiver[Command] { return &sharing{cfg: cfg, share: s} }

type sharing struct {
	cfg   Config
	share Share
	parts map[int]actor.Ref[Command]
	// catching holds the CatchUp requests that haven't been answered yet.
	catching []*search
}

func (s *sharing) PreStart(ctx *actor.Context) error {
	if err := s.share.check(s.cfg); err != nil {
		return err
	}
	s.parts = map[int]actor.Ref[Command]{}
	for part := range s.share.Parts {
		if s.share.worker(part) != s.share.Index {
			continue
		}
		cfg, whole := s.cfg, s.cfg.Name
		cfg.Name, cfg.Filter = fmt.Sprintf("%s-%d", cfg.Name, part), cfg.Filter.Part(part, s.share.Parts)
		ref, err := actor.SpawnTyped(ctx, strconv.Itoa(part), func() actor.Receiver[Command] {
			return &projection{cfg: cfg, whole: whole, parts: s.share.Parts}
		}, actor.Supervise{Backoff: cfg.retry(), RestartOnStop: true})
		if err != nil {
			return err
		}
		s.parts[part] = ref
	}
	return nil
}

// PostStop fails the pending CatchUp requests.
func (s *sharing) PostStop(ctx *actor.Context) {
	for _, c := range s.catching {
		c.refuse(ctx, errEnded)
	}
}

// Receive forwards a [WaitFor] to the part that handles its event, and a [CatchUp] to all of this
// worker's parts.
func (s *sharing) Receive(ctx *actor.Context, command Command) {
	access.Turn(ctx).Release() // a wait has no effect, so it is always safe to retry
	switch m := command.(type) {
	case WaitFor:
		s.wait(ctx, m)
	case CatchUp:
		s.catchUp(ctx)
	default:
		ctx.Unhandled()
	}
}

// catchUp forwards a [CatchUp] request to each part of the projection that this worker runs. It
// replies when all of them have caught up with the journal, or one has failed.
func (s *sharing) catchUp(ctx *actor.Context) {
	parts := slices.Sorted(maps.Keys(s.parts))
	left := len(parts)
	caller := &search{who: ctx.Sender()}
	s.catching = append(s.catching, caller)
	reply := func(answer any) {
		s.catching = slices.DeleteFunc(s.catching, func(other *search) bool { return other == caller })
		ctx.Reply(answer)
	}
	if left == 0 {
		reply(Status{})
	}
	for _, part := range parts {
		actor.AskThen(ctx, s.parts[part], CatchUp{}, func(status Status, err error) {
			left--
			switch {
			case left < 0: // another part has failed
			case err != nil:
				left = 0
				reply(actor.Failure{Err: fmt.Errorf("part %d: %w", part, err)})
			case left == 0:
				reply(status)
			}
		})
	}
}

func (s *sharing) wait(ctx *actor.Context, m WaitFor) {
	if ref, ok := s.parts[s.share.part(m.At.ID)]; ok {
		ctx.Forward(ref)
		return
	}
	ctx.Reply(actor.Failure{Err: fmt.Errorf("%w: events of %q are handled by worker %d, not %d; see Share.Of",
		persistence.ErrInvalid, m.At.ID, s.share.Of(m.At.ID), s.share.Index)})
}
