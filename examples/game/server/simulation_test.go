package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// simulation is the game in the simulator, with one node of each role at first.
type simulation struct {
	*troupetest.Simulation
	w                       *simtest.World
	rooms                   map[*troupe.Node]*troupe.Entities[RoomMessage]
	gateway, world, compute *simtest.Node
}

func simulate(w *simtest.World, cfg ...troupetest.Config) *simulation {
	w.StaysBusy() // the rooms still tick when the test ends
	s := &simulation{w: w, rooms: map[*troupe.Node]*troupe.Entities[RoomMessage]{}}
	s.Simulation = troupetest.Simulate(w, func(n *troupe.Node) error {
		s.rooms[n] = startRooms(n)
		return nil
	}, cfg...)
	s.gateway, s.world, s.compute = s.Add("gateway1", "gateway"), s.Add("world1", "world"), s.Add("compute1", "compute")
	w.Until("the cluster has formed", time.Minute, w.AllUp(s.gateway, s.world, s.compute))
	return s
}

// add adds a node, and waits until it is a member.
func (s *simulation) add(name, role string) *simtest.Node {
	n := s.Add(name, role)
	var alive []*simtest.Node
	for _, other := range s.w.Nodes() {
		if other.Alive() {
			alive = append(alive, other)
		}
	}
	s.w.Until(name+" has joined", time.Minute, s.w.AllUp(alive...))
	return n
}

// A viewer holds the latest frame that a simulated player has seen.
type viewer struct {
	session     actor.Ref[SessionMessage]
	frame       string
	tick, steps int
}

func (v *viewer) write(frame string) error {
	v.frame = frame
	_, err := fmt.Sscanf(frame, "tick %d: monster {%d %d} after %d", &v.tick, new(int), new(int), &v.steps)
	return err
}

// sees holds once the latest frame contains text.
func (v *viewer) sees(text string) simtest.Cond {
	return v.until(func() bool { return strings.Contains(v.frame, text) })
}

func (v *viewer) until(holds func() bool) simtest.Cond {
	return func() string {
		if holds() {
			return ""
		}
		return "the latest frame is " + v.frame
	}
}

// play starts a session without a socket, whose player joins the lobby and walks to {7 7}.
func (s *simulation) play(gateway *simtest.Node, name string) *viewer {
	v := &viewer{}
	gateway.Do(func() {
		v.session = troupe.Must(actor.SpawnTyped(gateway.System(), "", func() actor.Receiver[SessionMessage] {
			return &session{rooms: s.rooms[s.Node(gateway)], write: v.write, fast: true}
		}))
		v.session.Tell(command{line: "join lobby " + name})
	})
	s.w.Until(name+" has joined", time.Minute, v.sees(name))
	gateway.Do(func() { v.session.Tell(command{line: "go 7 7"}) })
	s.w.Until(name+" has arrived", time.Minute, v.sees(name+" {7 7}"))
	return v
}

func TestARollingUpdateKeepsTheRoom(t *testing.T) {
	simtest.Run(t, 5, func(w *simtest.World) {
		s := simulate(w)
		ada := s.play(s.gateway, "ada")
		s.add("world2", "world")
		w.Until("world1 has stopped", time.Minute, w.Stop(s.world))
		s.add("compute2", "compute")
		w.Until("compute1 has stopped", time.Minute, w.Stop(s.compute))

		steps := ada.steps
		w.Until("the monster still moves", time.Minute, ada.until(func() bool { return ada.steps > steps+10 }))
		w.Until("ada is where she was", time.Second, ada.sees("ada {7 7}"))
	})
}

func TestThePlayersOfACrashedGatewayAreRemovedAlsoAfterAMove(t *testing.T) {
	simtest.Run(t, 3, func(w *simtest.World) {
		s := simulate(w)
		other := s.add("gateway2", "gateway")
		s.play(other, "bert")
		ada := s.play(s.gateway, "ada")
		s.add("world2", "world")
		stopped := w.Stop(s.world)
		w.Pause(other, 2*time.Second) // so that bert's session may not have joined again
		w.Until("world1 has stopped", time.Minute, stopped)
		w.Crash(other)
		w.Until("bert has gone", 2*time.Minute, ada.until(func() bool { return !strings.Contains(ada.frame, "bert") }))
	})
}

// crashHostOfLobby crashes the one of the world nodes that runs the lobby.
func (s *simulation) crashHostOfLobby(worlds ...*simtest.Node) {
	for _, n := range worlds {
		if rooms := s.rooms[s.Node(n)]; len(rooms.EntityIDs(rooms.ShardOf("lobby"))) > 0 {
			s.w.Crash(n)
			return
		}
	}
	s.w.Failf("no node runs the lobby")
}

// order sends a line to a player's session, and checks how the answer begins.
func (s *simulation) order(v *viewer, line, want string) {
	s.gateway.Do(func() {
		if answer, err := actor.Call(context.Background(), v.session, command{line: line}); !strings.HasPrefix(answer, want) {
			s.w.Failf("the answer to %q is %q (error: %v), but should begin with %q", line, answer, err, want)
		}
	})
}

// With -v, this test prints the waiting times that the tutorial states. They are in virtual time.
func TestAConfirmedOrderSurvivesACrash(t *testing.T) {
	for name, limit := range map[string]time.Duration{"with proof of death": time.Second, "without": 14 * time.Second} {
		t.Run(name, func(t *testing.T) {
			var cfg troupetest.Config
			if name == "without" {
				cfg.Configure = func(s *troupe.Settings) error {
					s.Cluster.ProofOfDeath = false
					return nil
				}
			}
			simtest.Run(t, 3, func(w *simtest.World) {
				s := simulate(w, cfg)
				ada := s.play(s.gateway, "ada")
				s.add("gateway2", "gateway")
				other := s.add("world2", "world")
				w.Run(15 * time.Second)
				s.order(ada, "go 20 20", "order 2 ")
				crashed, tick := w.Elapsed(), ada.tick
				s.crashHostOfLobby(s.world, other)
				// One frame of the crashed node may still be on its way.
				w.Until("the room ticks again", limit, ada.until(func() bool { return ada.tick > tick+1 }))
				t.Log("the player has waited for", w.Elapsed()-crashed)
				w.Until("ada has arrived", time.Minute, ada.sees("ada {20 20}"))
				s.order(ada, "go 7 7", "order 3 ")
			})
		})
	}
}

func TestTheMonsterMovesOnIfACrashHasInterruptedItsHunt(t *testing.T) {
	simtest.Run(t, 3, func(w *simtest.World) {
		s := simulate(w)
		other := s.add("world2", "world")
		ada := s.play(s.gateway, "ada")
		w.Pause(s.compute, time.Second)
		tick := ada.tick
		w.Until("a call of the worker is open", time.Second, ada.until(func() bool { return ada.tick > tick+2 }))
		s.order(ada, "go 20 20", "order 2 ") // its copy records the open call
		s.crashHostOfLobby(s.world, other)
		steps := ada.steps
		w.Until("the monster moves again", time.Minute, ada.until(func() bool { return ada.steps > steps+10 }))
	})
}

func TestPlayersReturnToAnEmptyRoomIfItHadNoBackup(t *testing.T) {
	simtest.Run(t, 3, func(w *simtest.World) {
		s := simulate(w)
		ada := s.play(s.gateway, "ada")
		w.Crash(s.world)
		s.Add("world2", "world")
		w.Until("ada is back at the start", time.Minute, ada.sees("ada {0 0}"))
	})
}
