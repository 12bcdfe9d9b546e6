package reading

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/readers/reading/internal/line"
	"github.com/troupe-go/troupe/internal/readers/states"
)

// reuseFor is how long new followers may receive an existing rendering of the current state, if
// [Renderer].DependsOnlyOnState is set.
const reuseFor = time.Second

var errGoexit = errors.New("a function that renders the state has called runtime.Goexit")

// Renderer describes how the followers that share their renderings of an entity obtain them.
type Renderer struct {
	// Key identifies the followers that share their renderings.
	Key any
	// Render converts a state, which it may change, into the value that followers receive.
	Render func(states.State) (any, error)
	// Name describes the program's functions that Render calls, for the error of a stop that they delay.
	Name string
	// DependsOnlyOnState lets a new follower receive a rendering from before it joined. Otherwise it
	// waits for a new one, because the result may have changed with the time.
	DependsOnlyOnState bool
}

// audience is the set of an entity's followers that share their renderings. It keeps only the newest
// rendering, and makes one at a time. followers.mu guards its fields.
type audience struct {
	Renderer
	followers int
	joined    uint64 // number of the refresh request that the newest follower has made

	rendering rendering
	// isRendering is set while a goroutine is responsible for the next rendering.
	isRendering bool
	notBefore   time.Time    // earliest start of the next rendering
	endPause    *actor.Latch // opened to end the wait for notBefore; may be nil
}

// rendering is the result of one call of [Renderer].Render. The zero value stands for none.
type rendering struct {
	state    states.State // the sequence number of the rendered state, and the rendered value
	err      error
	served   uint64 // number of the latest refresh request for which the state is current
	finished time.Time
}

// FollowShared is like [Type.Follow], but yields the result of r.Render for each state, or its error.
// All followers of the entity that pass the same r.Key share one call of one of their functions, and
// must not change its result. The call has its own goroutine, so it depends on no follower.
func (t *Type) FollowShared(ctx context.Context, entityID string, r Renderer) iter.Seq2[any, error] {
	return func(yield func(any, error) bool) {
		t.follow(ctx, entityID, &audience{Renderer: r}, func(s states.State, err error) bool { return yield(s.Value, err) })
	}
}

// joinAudience adds the newest follower of v to the audience that has the key of wanted, which is
// wanted itself if there is none yet. The caller must hold followers.mu.
func (v *followedEntity) joinAudience(wanted *audience) *audience {
	i := slices.IndexFunc(v.audiences, func(a *audience) bool { return a.Key == wanted.Key })
	if i < 0 {
		i, v.audiences = len(v.audiences), append(v.audiences, wanted)
	}
	a := v.audiences[i]
	a.followers++
	a.joined = v.requested
	return a
}

// leaveAudience removes a follower from a, and a from v if it is then empty. The caller must hold
// followers.mu.
func (v *followedEntity) leaveAudience(a *audience) {
	a.followers--
	if a.followers == 0 {
		v.audiences = slices.DeleteFunc(v.audiences, func(other *audience) bool { return other == a })
		a.hurry()
	}
}

// hurry ends the pause before the next rendering. The caller must hold followers.mu.
func (a *audience) hurry() {
	a.notBefore = time.Time{}
	if a.endPause != nil {
		a.endPause.Open()
	}
}

// updateRendering starts a rendering for a, unless one is in progress or the existing one shows the
// cached state of v. The caller must hold all.mu, and wake the followers afterwards.
func (all *followers) updateRendering(v *followedEntity, a *audience) {
	if a.isRendering || a.followers == 0 {
		return
	}
	r, now := &a.rendering, all.of.sys.Clock().Now()
	hasNewFollower := r.served < min(a.joined, v.served)
	isReusable := a.DependsOnlyOnState && r.err == nil && now.Sub(r.finished) < reuseFor
	if r.served > 0 && r.state.Seq == v.latest.Seq && (isReusable || !hasNewFollower) {
		r.served = v.served
		return
	}
	pause, endPause := a.notBefore.Sub(now), &actor.Latch{}
	a.isRendering, a.endPause = true, endPause
	all.of.sys.Executor().Go(func() {
		if pause > 0 {
			_ = await.Wake(context.Background(), all.of.sys, endPause, pause) // it fails only if its context ends
		}
		all.renderLatest(v, a)
	})
}

// renderLatest waits for its turn, renders the state that is then cached in v, and passes the result
// to the followers in a.
func (all *followers) renderLatest(v *followedEntity, a *audience) {
	var turn line.Ticket
	defer turn.Leave()
	all.mu.Lock()
	all.awaitTurn(all.lines.forCopyOf(v.bytes), &turn, &turn) // as a group of its own
	state, losses, isWanted := v.latest, v.losses, a.followers > 0
	r := rendering{state: states.State{Seq: state.Seq}, served: v.served, err: errGoexit}
	all.mu.Unlock()
	if !isWanted {
		return
	}
	began := all.of.sys.Clock().Now()
	defer func() { // also after runtime.Goexit
		turn.Leave()
		all.finishRendering(v, a, r, began, losses)
	}()
	defer contain.PanicAs(&r.err)
	state, _ = all.of.detach(state)
	turn.Leave()
	defer all.of.calls.Begin(a.Name)()
	r.state.Value, r.err = a.Render(state)
}

// awaitTurn joins l in the group with the given key, and waits until turn is admitted. The caller must
// hold all.mu, which is unlocked during the wait.
func (all *followers) awaitTurn(l *line.Line, turn *line.Ticket, key any) {
	var admitted actor.Latch
	l.Join(turn, key, &admitted)
	all.mu.Unlock()
	defer all.mu.Lock()
	all.of.sys.Executor().Wait(&admitted)
}

// finishRendering passes r to the followers in a, and schedules the next rendering. losses is the
// value that v.losses had when the rendering began.
func (all *followers) finishRendering(v *followedEntity, a *audience, r rendering, began time.Time, losses int) {
	clock := all.of.sys.Clock()
	all.mu.Lock()
	defer all.mu.Unlock()
	if losses == v.losses { // otherwise the journal may no longer have the state
		r.finished = clock.Now()
		a.rendering = r
	}
	if all.isPaced(v) {
		// Sending a rendering to many clients costs more than making it. A turn behind the followers
		// reveals how long that takes.
		var turn line.Ticket
		all.wakeFollowers(v)
		all.awaitTurn(all.lines.small, &turn, a)
		turn.Leave()
	}
	if all.isPaced(v) { // the node may have begun to stop meanwhile
		now := clock.Now()
		a.notBefore = now.Add(min(pausePerWork*now.Sub(began), pauseMax))
	}
	a.isRendering = false
	all.updateRendering(v, a)
	all.wakeFollowers(v)
}
