package actor_test

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// direct is a wire between systems of one process that encodes and decodes
// every message and delivers at once.
type direct struct {
	mu    sync.Mutex
	nodes map[string]*actor.System
}

type directLink struct {
	d    *direct
	from *actor.System
	to   actor.Location
}

func (d *direct) attach(t *testing.T, sys *actor.System, addr string) {
	t.Helper()
	err := access.Port.Attach(sys, addr, func(to actor.Location) access.Link { return directLink{d, sys, to} })
	require.NoError(t, err)
	err = access.Port.Attach(sys, addr, func(to actor.Location) access.Link { return directLink{d, sys, to} })
	require.ErrorIs(t, err, handle.ErrAttached)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nodes[addr] = sys
}

func (l directLink) peer() *actor.System {
	l.d.mu.Lock()
	defer l.d.mu.Unlock()
	return l.d.nodes[l.to.Addr]
}

func (l directLink) Send(msg any, from actor.PID, _ bool) (*actor.Latch, error) {
	sys := l.peer()
	name, body, err := l.from.Registry().Encode(l.from.Scope(), nil, msg)
	if err != nil {
		return nil, err
	}
	var sender actor.Location
	if _, err = sender.Decode(from.Location().Append(nil)); err != nil {
		return nil, err
	}
	got, err := sys.Registry().Decode(sys.Scope(), name, body)
	if err != nil {
		return nil, err
	}
	access.Port.Deliver(sys, l.to.Path, l.to.ID, got, sys.RefOf(sender))
	return nil, nil
}

func (l directLink) SendSystem(kind byte, from actor.PID) {
	sys := l.peer()
	access.Port.DeliverSystem(sys, kind, sys.RefOf(l.to), sys.RefOf(from.Location()))
}

type introduce struct{ Who actor.PID }

type number struct {
	N       int
	ReplyTo actor.Ref[int]
}

func twoSystems(t *testing.T) (*direct, *actor.System, *actor.System) {
	t.Helper()
	d := &direct{nodes: map[string]*actor.System{}}
	a, b := newSystem(t), newSystem(t)
	for _, s := range []*actor.System{a, b} {
		require.NoError(t, codec.Register[introduce](s.Registry(), "introduce"))
		require.NoError(t, codec.Register[number](s.Registry(), "number"))
	}
	d.attach(t, a, "a:1")
	d.attach(t, b, "b:1")
	return d, a, b
}

func TestRefsWorkWhereTheyArrive(t *testing.T) {
	_, a, b := twoSystems(t)
	r, recorderPID := spawnRecorder(t, a, "recorder")
	spawn(t, b, "double", func(ctx *actor.Context) {
		switch m := ctx.Message().(type) {
		case number:
			m.ReplyTo.Tell(2 * m.N)
			ctx.Reply(3 * m.N)
		case introduce:
			m.Who.Tell("hello from b")
		}
	})
	double := a.RefAt("b:1", "/user/double")
	double.Tell(number{N: 4, ReplyTo: actor.Narrow[int](recorderPID)})
	double.Tell(introduce{Who: recorderPID})
	require.Equal(t, []any{8, "hello from b"}, r.next(t, 2))

	answer, err := actor.AskAs[int](t.Context(), double, any(number{N: 5}))
	require.NoError(t, err)
	require.Equal(t, 15, answer)
	require.Equal(t, double, a.RefAt("b:1", "/user/double"), "refs to one actor are equal")
	require.False(t, double.IsLocal())
	require.Equal(t, "troupe://test@b:1/user/double", double.String())
}

func TestAskOfAnActorThatIsNotThereFailsAtOnce(t *testing.T) {
	_, a, b := twoSystems(t)
	_, err := actor.AskAs[int](context.Background(), a.RefAt("b:1", "/user/none"), any(1))
	require.ErrorIs(t, err, actor.ErrDeadLetter)
	require.EqualValues(t, 1, b.Dropped(actor.DropStopped))
}

func TestAWatcherLearnsOfAStopOnAnotherNode(t *testing.T) {
	_, a, b := twoSystems(t)
	r := newRecorder()
	watch := func(who actor.PID) {
		spawn(t, a, "", func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case string:
				ctx.Watch(who)
				ctx.Tell(who, "watched")
			case actor.Terminated:
				require.Equal(t, who, m.Ref)
				r.add("terminated " + m.Ref.Path())
			case int:
				r.add(m)
			}
		}).Tell("watch")
	}
	echoes := func(ctx *actor.Context) { ctx.Reply(1) }
	byPath := spawn(t, b, "by-path", echoes)
	spawn(t, b, "crashes", echoes)

	watch(a.RefAt("b:1", "/user/by-path"))
	r.next(t, 1)
	b.StopActor(byPath)
	require.Equal(t, []any{1, "terminated /user/by-path"}, r.next(t, 1))

	watch(a.RefAt("b:1", "/user/never-was"))
	require.Equal(t, "terminated /user/never-was", r.next(t, 1)[2])

	watch(a.RefAt("b:1", "/user/crashes"))
	r.next(t, 1)
	require.True(t, access.Port.Watched(a, "b:1", 77))
	access.Port.NodeGone(a, "b:1", 77)
	access.Port.NodeGone(a, "b:1", 77)
	require.Equal(t, []any{1, "terminated /user/crashes"}, r.next(t, 1)[3:])
	require.False(t, access.Port.Watched(a, "b:1", 77))
}

func TestAnActorForgetsItsWatchersOnANodeThatIsGone(t *testing.T) {
	_, a, b := twoSystems(t)
	watched := spawn(t, b, "watched", func(*actor.Context) {})
	watcher := watcherOf(t, a, newRecorder())
	turn(t, watcher, func(ctx *actor.Context) { ctx.Watch(a.RefAt("b:1", "/user/watched")) })
	watchers := func() int {
		got, err := actor.Inspect(t.Context(), watched)
		require.NoError(t, err)
		return got.Watchers
	}
	require.Equal(t, 1, watchers())
	access.Port.NodeGone(b, "a:1", watcher.Location().UID)
	require.Zero(t, watchers())
}

type handler func(msg any, from actor.PID) error

func (h handler) Deliver(msg any, from actor.PID) error { return h(msg, from) }

func TestVirtualRefsAreResolvedWhereTheyArrive(t *testing.T) {
	_, a, b := twoSystems(t)
	r := newRecorder()
	for _, s := range []*actor.System{a, b} {
		made := map[string]actor.PID{}
		require.NoError(t, s.Resolve("/system/things/", func(path string) (actor.PID, bool) {
			if made[path].IsZero() {
				made[path] = s.NewRef(path, handler(func(msg any, _ actor.PID) error {
					r.add(s.Addr() + path + msg.(string))
					return nil
				}))
			}
			return made[path], true
		}))
		require.ErrorIs(t, s.Resolve("/system/things/", func(string) (actor.PID, bool) { return actor.PID{}, false }), actor.ErrNameTaken)
	}
	spawn(t, b, "x", func(ctx *actor.Context) { ctx.Message().(introduce).Who.Tell("!") })
	thing := a.RefOf(actor.Location{System: "test", Path: "/system/things/7"})
	thing.Tell("?")
	a.RefAt("b:1", "/user/x").Tell(introduce{Who: thing})
	require.Equal(t, []any{"a:1/system/things/7?", "b:1/system/things/7!"}, r.next(t, 2))
}

// embedding is a handler that shares an allocation with its ref.
type embedding struct {
	pid actor.PID
	handler
	path string
}

func (e *embedding) Path() string { return e.path }

func TestAVirtualRefIsPartOfItsHandler(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	var e *embedding
	access.Direct.AllocRefs(1, func(state *embedding, pid actor.PID) { e, state.pid = state, pid })
	e.path, e.handler = "/things/7", func(msg any, _ actor.PID) error { r.add(msg); return nil }
	access.Direct.BindRef(sys, e.pid, e)
	e.pid.Tell("!")
	require.Equal(t, []any{"!"}, r.next(t, 1))
	require.Equal(t, "/things/7", e.pid.Path())
	require.Equal(t, "7", e.pid.Name())
}

func TestARefIsParsedFromItsText(t *testing.T) {
	sys := newSystem(t)
	parent := spawn(t, sys, "parent", func(ctx *actor.Context) {
		child, err := ctx.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		ctx.Reply(child)
	})
	child, err := actor.AskAs[actor.PID](t.Context(), parent, any("?"))
	require.NoError(t, err)
	for _, pid := range []actor.PID{parent, child, {}} {
		parsed, err := sys.ParseRef(pid.String())
		require.NoError(t, err)
		require.Equal(t, pid, parsed)
	}
	there, err := sys.ParseRef("troupe://shop@10.0.0.1:7000/user/till#9")
	require.NoError(t, err)
	require.Equal(t, actor.Location{System: "shop", Addr: "10.0.0.1:7000", Path: "/user/till", ID: 9}, there.Location())
	for _, text := range []string{"", "till", "http://shop/user", "troupe://shop", "troupe://shop@nowhere/user/till", "troupe://shop/user/*", "troupe://shop/user/till#x", "troupe://shop/user/till#0"} {
		_, err := sys.ParseRef(text)
		require.Error(t, err, text)
	}
}

func FuzzLocation(f *testing.F) {
	f.Add(actor.Location{System: "s", Addr: "h:1", UID: 7, Path: "/user/x", ID: 3}.Append(nil))
	f.Add([]byte{0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var loc, again actor.Location
		var err error
		bound.Allocation(t, len(b), func() { _, err = loc.Decode(b) })
		if err != nil {
			return
		}
		rest, err := again.Decode(append(loc.Append(nil), "rest"...))
		require.NoError(t, err)
		require.Equal(t, "rest", string(rest))
		require.Equal(t, loc, again)
	})
}

type gossip struct{ N int }

// A dead letter of a protocol is counted and published, but not logged.
func TestDeadLettersOfProtocolsAreNotLogged(t *testing.T) {
	var log bytes.Buffer
	logger := zerolog.New(&log).Level(zerolog.InfoLevel)
	sys, err := actor.NewSystem("test", actor.Config{Logger: &logger})
	require.NoError(t, err)
	require.NoError(t, codec.Register[gossip](sys.Registry(), "gossip", codec.Control))
	nobody := sys.RefAt("", "/user/nobody")
	nobody.Tell(gossip{1})
	nobody.Tell("of a user")
	require.NoError(t, sys.Stop(context.Background()))
	require.EqualValues(t, 2, sys.Dropped(actor.DropStopped))
	require.NotContains(t, log.String(), "gossip")
	require.Contains(t, log.String(), "dead letter")
}
