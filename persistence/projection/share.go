package projection

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/persistence"
)

// Share says which part of a projection a worker handles, so that many workers can share it:
// those of a sharding.StartDaemon, for instance. The number of workers may change; each part
// keeps its progress and goes on with the worker that gets it.
type Share struct {
	// Parts is the number of parts, 1 to persistence.SliceCount. It limits how many workers have
	// something to do. It must never change: the parts stop if their progress was stored for another number.
	Parts int
	// Index is the number of the worker, from 0 to Count-1.
	Index, Count int
}

// Of returns the index of the worker that handles the events of a persistence id. It can be asked
// to [WaitFor] them.
func (s Share) Of(id string) int { return s.worker(s.part(id)) }

// part returns the part with the slice of id, see persistence.Filter.Part.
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

// NewShare returns an actor that runs a share of a projection. Each part is a projection of its own
// with the name "Name-part"; [Running] has those of a node. The actor itself answers only [WaitFor],
// for the events that it handles, and [CatchUp], with the status of its last part.
//
// The parts need no epoch. If one runs twice for a moment, only one instance can store its
// progress: with [InTransaction] every event still has its effect once.
func NewShare(cfg Config, s Share) actor.Receiver[Command] { return &sharing{cfg: cfg, share: s} }

type sharing struct {
	cfg   Config
	share Share
	parts map[int]actor.Ref[Command]
	// catching are the senders of CatchUp that have no answer yet.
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

// PostStop answers those who wait.
func (s *sharing) PostStop(ctx *actor.Context) {
	for _, c := range s.catching {
		c.refuse(ctx, errEnded)
	}
}

// Receive passes a [WaitFor] or a [CatchUp] on.
func (s *sharing) Receive(ctx *actor.Context, command Command) {
	access.Turn(ctx).Release() // waiting changes nothing
	switch m := command.(type) {
	case WaitFor:
		s.wait(ctx, m)
	case CatchUp:
		s.catchUp(ctx)
	default:
		ctx.Unhandled()
	}
}

// catchUp answers when all parts have caught up.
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
