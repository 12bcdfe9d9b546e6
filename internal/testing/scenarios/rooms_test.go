package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// findPath is a job for a worker, which answers it after Takes.
type findPath struct {
	actor.MessageOf[findPath]
	actor.Returns[bool]
	Takes time.Duration
}

type pathFinder struct{}

func (pathFinder) Receive(ctx *actor.Context, job findPath) {
	answer := actor.ReplyLater(ctx, job)
	workFor(ctx, job.Takes, func() { answer.Reply(true) })
}

// roomEvent is a player's input, or a message of one of the room's timers.
type roomEvent struct {
	actor.MessageOf[roomEvent]
	actor.Returns[bool]
	IsTick  bool
	Resumes bool // starts the room's chains of calls
	Polls   bool // the room answers at a later tick, or never
}

// roomState is the warm state of a room.
type roomState struct {
	Starts, Calls, Callbacks int
	Map                      string // empty, or too large for one message
}

func (s roomState) String() string {
	return fmt.Sprintf("%d starts, %d calls, %d callbacks and a map of %d bytes", s.Starts, s.Calls, s.Callbacks, len(s.Map))
}

// tickingRoom is an actor whose ticks and inputs call workers.
type tickingRoom struct {
	state   roomState
	id      string
	arena   *arena
	paths   actor.Ref[findPath]
	waiting []actor.Responder[bool]
}

func (r *tickingRoom) WarmState() handoff.State { return handoff.Of(&r.state) }

func (r *tickingRoom) PreStart(ctx *actor.Context) error {
	r.arena.arrived(r.id, r.state)
	r.state.Starts++
	if r.state.Starts == 1 && slices.Contains(r.arena.large, r.id) {
		r.state.Map = strings.Repeat(r.id, (1<<20+r.arena.r.IntN(1<<19))/len(r.id)+1)
	}
	if r.arena.r.IntN(4) < r.arena.chainShare {
		ctx.After(0, roomEvent{Resumes: true})
	}
	period := r.arena.period
	switch r.arena.timer {
	case fixedRate:
		ctx.AtFixedRate(period, roomEvent{IsTick: true})
	case fixedDelay:
		ctx.Every(period, roomEvent{IsTick: true})
	case setAgain:
		ctx.After(period, roomEvent{IsTick: true})
	}
	return nil
}

func (r *tickingRoom) PostStop(*actor.Context) {
	r.arena.left[r.id] = r.state
}

func (r *tickingRoom) Receive(ctx *actor.Context, e roomEvent) {
	a := r.arena
	if e.IsTick && a.timer == setAgain {
		ctx.After(a.period, e)
	}
	a.handled[r.id] = a.w.Elapsed()
	switch {
	case e.Resumes:
		r.call(ctx, true)
		r.call(ctx, true)
	case e.Polls && a.r.IntN(4) == 0:
		actor.ReplyLater(ctx, e) // a long poll for which no news arrives
	case e.Polls:
		r.waiting = append(r.waiting, actor.ReplyLater(ctx, e))
	case e.IsTick && len(r.waiting) > 0:
		r.waiting[0].Reply(true)
		r.waiting = r.waiting[1:]
	}
	if a.r.IntN(4) > 0 {
		r.call(ctx, false)
	}
}

// call asks a worker. In a chain, each callback starts the next call, until the room moves.
func (r *tickingRoom) call(ctx *actor.Context, inChain bool) {
	a := r.arena
	r.state.Calls++
	job := findPath{Takes: time.Duration(1 + a.r.Int64N(int64(a.callMax)))}
	actor.CallThen(ctx, r.paths, job, func(_ bool, err error) {
		r.state.Callbacks++
		switch {
		case errors.Is(err, actor.ErrMoved):
			a.cutCalls++
		case inChain && err == nil:
			r.call(ctx, true)
		}
	})
}

// timerStyle specifies how a room repeats its tick.
type timerStyle int

const (
	fixedRate timerStyle = iota
	fixedDelay
	setAgain // each tick sets a new timer
	timerStyles
)

// arena is a cluster with a gateway, hosts of rooms, and workers. Its rooms are entities, the workers
// of a daemon, and a singleton. The seed chooses their timers and the settings of the sharding.
type arena struct {
	w               *simtest.World
	r               *rand.Rand
	service         *troupetest.Simulation
	timer           timerStyle
	period, callMax time.Duration
	sharding        sharding.Config[roomEvent]
	chainShare      int      // how many of four instances have chains of calls
	large           []string // the rooms with a large state
	crashes         bool     // whether the seed has crashes

	gateway       *simtest.Node
	hosts, others []*simtest.Node
	rooms         map[string]actor.Ref[roomEvent] // the gateway's refs
	ids           []string
	left          map[string]roomState     // the state with which each room's latest instance has stopped
	handled       map[string]time.Duration // when each room last handled a message
	hasCrashed    bool                     // whether a node has crashed, after which a room may start cold

	warm, largeWarm, cold, cutCalls, failedPolls int
}

const (
	arenaEntities = 6
	arenaWorkers  = 3
)

func newArena(w *simtest.World) *arena {
	r := w.Rand("arena")
	a := &arena{
		w: w, r: r, timer: timerStyle(r.IntN(int(timerStyles))), period: time.Duration(100+r.IntN(300)) * time.Millisecond,
		rooms: map[string]actor.Ref[roomEvent]{}, left: map[string]roomState{}, handled: map[string]time.Duration{},
		sharding: sharding.Config[roomEvent]{
			Role: "world", Shards: 1 + r.IntN(6), WholeShards: r.IntN(3) == 0, LingerTimeout: time.Duration(r.IntN(3)) * 2 * time.Second,
		},
	}
	a.callMax = a.period * time.Duration(1+r.IntN(12))
	a.chainShare, a.crashes = r.IntN(3), r.IntN(2) == 0
	a.large = []string{"lobby", "entity0", "entity1", "worker0"}[r.IntN(5):]
	w.StaysBusy()
	a.service = troupetest.Simulate(w, a.setup, troupetest.Config{Configure: func(s *troupe.Settings) error {
		s.Cluster.ProofOfDeath = w.Rand("proof of death").IntN(2) == 0 // cover the slow failover too
		return nil
	}})
	a.gateway = a.service.Add("gateway", "gateway")
	a.others = []*simtest.Node{a.service.Add("compute1", "compute"), a.service.Add("compute2", "compute")}
	a.addHost()
	a.addHost()
	a.gateway.Go(a.play)
	a.gateway.Go(a.poll)
	return a
}

func (a *arena) setup(n *troupe.Node) error {
	troupe.MustSucceed(n.Register(troupe.Named[findPath]("findPath"), troupe.Named[roomEvent]("roomEvent"), troupe.Named[roomState]("roomState")))
	paths := troupe.Must(troupe.Workers(n, "paths", "compute", func() actor.Receiver[findPath] { return pathFinder{} }))
	room := func(id string) actor.Receiver[roomEvent] { return &tickingRoom{id: id, arena: a, paths: paths} }

	entities := troupe.Must(troupe.Sharded(n, "room", func(e *troupe.Entity) actor.Receiver[roomEvent] { return room(e.ID()) }, a.sharding))
	workers := troupe.Must(sharding.StartDaemon(n.Cluster(), sharding.DaemonConfig[roomEvent]{
		Name: "worker", Role: "world", Count: arenaWorkers,
		New: func(w sharding.Worker) actor.Receiver[roomEvent] { return room(fmt.Sprint("worker", w.Index)) },
	}))
	lobby := troupe.Must(troupe.Singleton(n, "lobby", func() actor.Receiver[roomEvent] { return room("lobby") }, singleton.Config[roomEvent]{Role: "world"}))
	if !slices.Contains(n.Cluster().Config().Roles, "gateway") {
		return nil
	}
	add := func(id string, ref actor.Ref[roomEvent]) { a.ids, a.rooms[id] = append(a.ids, id), ref }
	add("lobby", lobby)
	for i := range arenaEntities {
		id := fmt.Sprint("entity", i)
		add(id, entities.Ref(id))
	}
	for i := range arenaWorkers {
		add(fmt.Sprint("worker", i), workers.Ref(i))
	}
	return nil
}

// arrived checks the state with which an instance of a room starts.
func (a *arena) arrived(id string, state roomState) {
	switch left, hasRun := a.left[id]; {
	case state.Starts == 0 && !hasRun:
	case state.Starts == 0 && a.hasCrashed:
		a.cold++
	case state.Starts == 0:
		a.w.Failf("%s starts cold although no node has crashed; its predecessor had %v", id, left)
	case state.Calls != state.Callbacks:
		a.w.Failf("%s starts warm, but has seen the callbacks of only %d of its %d calls", id, state.Callbacks, state.Calls)
	case left != state:
		a.w.Failf("%s starts with %v, but its predecessor has stopped with %v", id, state, left)
	default:
		a.warm++
		a.largeWarm += min(len(state.Map), 1)
	}
}

// poll sends asks that the rooms answer later, or never.
func (a *arena) poll() {
	const timeout = 3 * time.Minute
	for {
		sleep(a.gateway, 2*time.Second)
		id := a.ids[a.r.IntN(len(a.ids))]
		a.gateway.Go(func() {
			ctx, began := actor.WithAskTimeout(context.Background(), timeout), a.w.Elapsed()
			if _, err := actor.Call(ctx, a.rooms[id], roomEvent{Polls: true}); err != nil && a.w.Elapsed()-began < timeout {
				a.failedPolls++
			}
		})
	}
}

// play sends each room about one input a second, which also starts it after a move.
func (a *arena) play() {
	for {
		sleep(a.gateway, 100*time.Millisecond)
		a.rooms[a.ids[a.r.IntN(len(a.ids))]].Tell(roomEvent{})
	}
}

func (a *arena) addHost() {
	a.hosts = append(a.hosts, a.service.Add(fmt.Sprint("world", len(a.w.Nodes())), "world"))
	a.settle()
}

func (a *arena) settle() {
	a.w.Until("all nodes are up", 2*time.Minute, a.w.AllUp(slices.Concat(a.hosts, a.others, []*simtest.Node{a.gateway})...))
	a.w.Run(time.Duration(a.r.IntN(6000)) * time.Millisecond)
}

func (a *arena) stop(n *simtest.Node) { a.w.Until(n.Name()+" has stopped", 2*time.Minute, a.w.Stop(n)) }

// disturb causes one random event.
func (a *arena) disturb() {
	nodes := slices.Concat(a.hosts, a.others)
	event := a.r.IntN(5)
	if !a.crashes {
		event %= 3
	}
	switch {
	case event == 0 && len(a.hosts) < 4:
		a.addHost()
	case event == 1 && len(a.hosts) > 2:
		i := a.r.IntN(len(a.hosts))
		a.stop(a.hosts[i])
		a.hosts = slices.Delete(a.hosts, i, i+1)
	case event == 2 || !a.crashes: // a rolling update
		for _, n := range nodes {
			a.stop(n)
			a.w.Restart(n)
			a.settle()
		}
	default: // a crash, often in the middle of a host's leave
		victim, leaving := nodes[a.r.IntN(len(nodes))], a.hosts[a.r.IntN(len(a.hosts))]
		stopped := simtest.That(func() bool { return true })
		if event > 2 {
			stopped = a.w.Stop(leaving)
			a.w.Run(time.Duration(a.r.Int64N(int64(a.callMax))))
		}
		a.hasCrashed = true
		a.w.Crash(victim)
		a.w.Until(leaving.Name()+" has stopped", 2*time.Minute, stopped)
		a.w.Restart(victim)
		a.w.Restart(leaving)
		a.settle()
	}
}

// Rooms tick, call workers and owe answers, while nodes join, leave, are updated and crash. Until the
// first crash, every room starts warm. A room that starts warm has its predecessor's final state, and
// that state has seen the callback of every call. Afterwards, every room runs.
func TestTickingRoomsKeepEveryCallbackThroughMoves(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 3, func(w *simtest.World) {
		a := newArena(w)
		for range 3 {
			a.disturb()
		}
		since := w.Elapsed()
		w.Until("every room handles a message", time.Minute, simtest.That(func() bool {
			return !slices.ContainsFunc(a.ids, func(id string) bool { return a.handled[id] <= since })
		}))
		w.Sometimes("a room started warm", a.warm)
		w.Sometimes("a large state moved", a.largeWarm)
		w.Sometimes("a room started cold", a.cold)
		w.Sometimes("a call ended with ErrMoved", a.cutCalls)
		w.Sometimes("an owed answer failed before its deadline", a.failedPolls)
		for _, n := range w.Nodes() {
			w.Crash(n) // the rooms would tick forever
		}
	})
}
