package receptionist_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/testkit"
)

// settled waits for the time within which all nodes are guaranteed to know a registration.
func settled() { time.Sleep(100 * time.Millisecond) }

// counter spawns an actor that counts the messages that it receives.
func counter(t *testing.T, n *cluster.Cluster) (actor.Ref[string], func() int) {
	t.Helper()
	type howMany struct{ actor.Returns[int] }
	count := 0
	pid, err := n.System().Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if _, ask := ctx.Message().(howMany); ask {
				ctx.Reply(count)
				return
			}
			count++
		})
	})
	require.NoError(t, err)
	return actor.Narrow[string](pid), func() int {
		n, err := actor.AskAs[int](context.Background(), pid, any(howMany{}))
		require.NoError(t, err)
		return n
	}
}

// A message goes either to one actor of a service, preferring the sender's node, or to all of them.
func TestAServiceMessageReachesOneActorOrAll(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		var heard [2]func() int
		for i := range 2 {
			ref, count := counter(t, nodes[i])
			require.NoError(t, printers.Register(nodes[i].System(), ref))
			heard[i] = count
		}
		settled()
		for range 10 {
			require.NoError(t, printers.Send(nodes[0].System(), "a page"))
		}
		settled()
		require.Equal(t, []int{10, 0}, []int{heard[0](), heard[1]()})
		const sent = 64 // enough for a random choice to pick both nodes
		for range sent {
			require.NoError(t, printers.Send(nodes[2].System(), "a page"))
		}
		settled()
		require.Equal(t, 10+sent, heard[0]()+heard[1]())
		require.NotZero(t, heard[1]())
		before := heard[0]()
		require.NoError(t, printers.SendToAll(nodes[2].System(), "a page"))
		settled()
		require.Equal(t, before+1, heard[0]())
		require.Equal(t, 10+sent+2, heard[0]()+heard[1]())

		lost := testkit.NewEventProbe[actor.DeadLetter](t, nodes[0].System())
		for _, send := range []func(*actor.System, string) error{
			local.ServiceKey[string]("nobody").Send, local.ServiceKey[string]("nobody").SendToAll,
		} {
			require.NoError(t, send(nodes[0].System(), "lost"))
			require.Equal(t, actor.DropNoRecipient, testkit.ExpectAs[actor.DeadLetter](lost).Reason)
		}
	})
}

// An actor can be registered and deregistered from any node. Its own node decides, so an older
// registration never reappears.
func TestDeregistrationFromAnotherNodeRemovesTheActorEverywhere(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *clustertest.World, nodes []*cluster.Cluster) {
		ref, _ := counter(t, nodes[0])
		require.NoError(t, printers.Register(nodes[0].System(), ref))
		settled()
		far := found(t, nodes[1])
		require.Len(t, far, 1)
		require.NoError(t, printers.Register(nodes[1].System(), far[0]))
		require.NoError(t, printers.Register(nodes[2].System(), found(t, nodes[2])[0]))
		settled()
		require.NoError(t, printers.Deregister(nodes[1].System(), far[0]))
		settled()
		for _, n := range nodes {
			require.Empty(t, found(t, n))
		}
	})
}

// A listing shows which actors are unreachable, until their node is removed.
func TestAListingShowsUnreachableActors(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
		ref, _ := counter(t, nodes[1])
		require.NoError(t, printers.Register(nodes[1].System(), ref))
		settled()
		state := func() string {
			l, err := printers.Find(context.Background(), nodes[0].System())
			require.NoError(t, err)
			return fmt.Sprint(len(l.Refs), len(l.Unreachable))
		}
		require.Equal(t, "1 0", state())
		w.Cut(nodes[1])
		w.Until("it can't be reached", time.Minute, func() bool { return state() == "0 1" })
		w.Until("it was removed", 2*time.Minute, func() bool { return state() == "0 0" })
	})
}

// A node that restarts at its old address is a different member. Nobody finds its predecessor's actors,
// and messages for one member of a group aren't sent to them.
func TestTheActorsOfARestartedNodeAreForgotten(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
		old, _ := counter(t, nodes[1])
		require.NoError(t, printers.Register(nodes[1].System(), old))
		require.NoError(t, news.SubscribeGroup(nodes[1].System(), "mail", old))
		settled()
		w.Crash(nodes[1])
		nodes[1] = w.Open("n1:1")
		require.NoError(t, receptionist.Start(nodes[1]))
		fresh, heard := counter(t, nodes[1])
		require.NoError(t, printers.Register(nodes[1].System(), fresh))
		require.NoError(t, news.SubscribeGroup(nodes[1].System(), "mail", fresh))
		w.AwaitUp(2*time.Minute, nodes...)
		w.Until("only the new actor is found", time.Minute, func() bool {
			for _, n := range nodes {
				if refs := found(t, n); len(refs) != 1 || refs[0].Location().ID != fresh.Location().ID {
					return false
				}
			}
			return true
		})
		for range 10 {
			require.NoError(t, news.Publish(nodes[2].System(), "hello"))
		}
		settled()
		require.Equal(t, 10, heard())
	})
}

func TestOneOfManyIsChosenOnANodeThatAnswers(t *testing.T) {
	for name, send := range map[string]func(*actor.System, string) error{"a group": news.Publish, "a service": printers.Send} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World, nodes []*cluster.Cluster) {
				var refs [3]actor.Ref[string]
				var heard [3]func() int
				for i := 1; i < 3; i++ {
					refs[i], heard[i] = counter(t, nodes[i])
					require.NoError(t, printers.Register(nodes[i].System(), refs[i]))
					require.NoError(t, news.SubscribeGroup(nodes[i].System(), "mail", refs[i]))
				}
				time.Sleep(5 * time.Second)
				sendWhen := func(suspected bool) {
					w.Until("the suspicion has changed", 3*time.Second, func() bool {
						return suspicion.Of(nodes[0].System()).Current().Has(nodes[2].Self()) == suspected
					})
					settled()
					for range 50 {
						require.NoError(t, send(nodes[0].System(), "hello"))
					}
					settled()
				}
				w.Stall(nodes[2])
				sendWhen(true)
				w.Heal(nodes[2])
				require.Equal(t, 50, heard[1]())

				sendWhen(false)
				before := heard[2]()
				require.NotZero(t, before, "a node that answers again gets its share")

				nodes[1].System().StopActor(refs[1].PID())
				time.Sleep(5 * time.Second)
				w.Stall(nodes[2])
				sendWhen(true)
				w.Heal(nodes[2])
				settled()
				require.Equal(t, before+50, heard[2](), "a suspected node is better than none")
			})
		})
	}
}
