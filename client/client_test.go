package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// pair is a fixture with a gateway's node and a system outside the cluster, in a synctest bubble.
type pair struct {
	net             *memnet.Network
	inside, outside *actor.System
}

func inBubble(t *testing.T, f func(t *testing.T, p pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := pair{memnet.New(), newSystem(t, "inside"), newSystem(t, "outside")}
		defer func() {
			require.NoError(t, p.outside.Stop(context.Background()))
			require.NoError(t, p.inside.Stop(context.Background()))
		}()
		f(t, p)
	})
}

// serve starts a gateway that clients reach at "gate:1".
func (p pair) serve(t *testing.T, cfg gateway.Config) *gateway.Gateway {
	t.Helper()
	cfg.Listen, cfg.Transport = "gate:1", p.net.Node("gate:1")
	g, err := gateway.Start(p.inside, cfg)
	require.NoError(t, err)
	return g
}

func (p pair) connect(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	cfg.Contacts = []string{"gate:1"}
	return start(t, p.net, p.outside, cfg)
}

// spawn starts an actor that handles strings, on the gateway's node.
func (p pair) spawn(t *testing.T, name string, receive func(ctx *actor.Context)) {
	t.Helper()
	_, err := p.inside.Spawn(name, func() actor.Actor { return actor.Func(receive) })
	require.NoError(t, err)
}

func TestNothingIsAllowedByDefault(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "secret", func(ctx *actor.Context) { t.Errorf("it got %v", ctx.Message()) })
		p.spawn(t, "api", func(ctx *actor.Context) { ctx.Reply("still here") })
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		refused := testkit.NewEventProbe[client.Refused](t, p.outside)
		c := p.connect(t, client.Config{})
		for _, ref := range []actor.Ref[string]{
			client.Actor[string](c, "/user/secret"), client.Actor[string](c, "/user/api/../secret"), client.Actor[string](c, "/system/api"),
			client.Singleton[string](c, "/user/api"), client.Entity[string](c, "/user/api", "1"), client.Service(c, printers), client.Topic(c, news),
		} {
			_, err := actor.AskAs[string](context.Background(), ref, "let me in")
			require.ErrorContains(t, err, "Config.Allow would have to name it", "%v", ref)
			ref.Tell("let me in")
			require.Contains(t, testkit.ExpectAs[client.Refused](refused).Reason, "Config.Allow")
		}
		require.NoError(t, client.Subscribe(c, news, testkit.Ref[string](testkit.NewProbe(t, p.outside))))
		require.Contains(t, testkit.ExpectAs[client.Refused](refused).Reason, "may not subscribe to it")

		api := client.Actor[any](c, "/user/api")
		for _, deadly := range []any{actor.PoisonPill{}, actor.Kill{}} {
			_, err := actor.AskAs[string](context.Background(), api, deadly)
			require.ErrorContains(t, err, "stop", "clients can't stop actors")
		}
		answer, err := actor.AskAs[string](context.Background(), api, "are you?")
		require.NoError(t, err)
		require.Equal(t, "still here", answer)
	})
}

func TestErrorsKeepTheirCause(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(ctx *actor.Context) {
			switch ctx.Message() {
			case "fail":
				ctx.Reply(actor.Failure{Err: errors.New("out of paper")})
			case "odd":
				ctx.Reply(struct{ unregistered int }{})
			case "large":
				ctx.Reply(strings.Repeat("x", 2<<20))
			}
		})
		number, err := actor.SpawnTyped(p.inside, "numbers", func() actor.Receiver[int] { return nil })
		require.NoError(t, err)
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api"), gateway.Actor("/user/nobody"), gateway.Singleton("numbers", number), gateway.Service(printers)}})
		c := p.connect(t, client.Config{})
		api := client.Actor[any](c, "/user/api")
		for _, try := range []struct {
			ref  actor.Ref[any]
			msg  any
			want string
		}{
			{api, "fail", "out of paper"},
			{api, "odd", "the answer can't be sent: "},
			{api, "large", codec.ErrTooLarge.Error()},
			{api, strings.Repeat("x", 2<<20), codec.ErrTooLarge.Error()},
			{api, struct{ unregistered int }{}, "not registered"},
			{client.Actor[any](c, "/user/nobody"), "hello", "dead letter"},
			{client.Singleton[any](c, "numbers"), "hello", "it takes int, and not string"},
			{client.Service(c, printers).PID(), "hello", "no actor offers this service"},
		} {
			began := time.Now()
			_, err := actor.AskAs[string](context.Background(), try.ref, try.msg)
			require.ErrorContains(t, err, try.want)
			require.Less(t, time.Since(began), time.Second, "the asker doesn't wait for its timeout")
		}

		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		began := time.Now()
		_, err = actor.AskAs[string](ctx, api, "ignored")
		require.ErrorIs(t, err, actor.ErrTimeout)
		require.Equal(t, time.Minute, time.Since(began), "the deadline is the asker's")
	})
}

func TestMessagesKeepTheirOrderAndTheirSender(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		sum := 0
		p.spawn(t, "sum", func(ctx *actor.Context) {
			if n, ok := ctx.Message().(int); ok {
				sum += n
				return
			}
			ctx.Reply(sum)
		})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/sum")}})
		ref := client.Actor[any](p.connect(t, client.Config{}), "/user/sum")
		for i := range 100 { // the first ones wait for the connection
			ref.Tell(1)
			got, err := actor.AskAs[int](context.Background(), ref, "how many?")
			require.NoError(t, err)
			require.Equal(t, i+1, got)
		}
		probe := testkit.NewProbe(t, p.outside)
		for range 3 { // the pauses are long enough for the tunnel for answers to expire
			require.NoError(t, ref.TellFrom("how many?", probe))
			probe.Expect(100)
			time.Sleep(2 * time.Minute)
		}
	})
}

// No request is lost when a gateway stops, because it answers those that it has received.
func TestAGatewayStopsInOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(ctx *actor.Context) {
			asker := ctx.Sender()
			time.AfterFunc(2*time.Second, func() { asker.Tell("done") })
		})
		allow := gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}}
		g := p.serve(t, allow)
		gone := testkit.NewEventProbe[gateway.ClientGone](t, p.inside)
		ref := client.Actor[string](p.connect(t, client.Config{}), "/user/api")
		answers := make(chan error, 100)
		for i := range 100 {
			go func() {
				time.Sleep(time.Duration(i) * 50 * time.Millisecond)
				_, err := actor.AskAs[string](context.Background(), ref, "work")
				answers <- err
			}()
		}
		time.Sleep(2500 * time.Millisecond)
		require.NoError(t, g.Close(context.Background()))
		testkit.ExpectAs[gateway.ClientGone](gone)
		p.serve(t, allow)
		for range 100 {
			require.NoError(t, <-answers)
		}
	})
}

// A stopping gateway may still have to answer requests, but it no longer delivers publications. The
// next gateway delivers them.
func TestPublicationsComeOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(*actor.Context) {})
		gateways := map[string]*gateway.Gateway{}
		for _, addr := range []string{"gate:1", "gate:2"} {
			g, err := gateway.Start(p.inside, gateway.Config{
				Listen: addr, Transport: p.net.Node(addr), Allow: []gateway.Target{gateway.Actor("/user/api"), gateway.Subscribe(news)},
			})
			require.NoError(t, err)
			gateways[addr] = g
		}
		connected := testkit.NewEventProbe[client.Connected](t, p.outside)
		c := start(t, p.net, p.outside, client.Config{Contacts: []string{"gate:1", "gate:2"}})
		first := testkit.ExpectAs[client.Connected](connected).Addr
		reader := testkit.NewProbe(t, p.outside)
		require.NoError(t, client.Subscribe(c, news, testkit.Ref[string](reader)))
		failed := make(chan error)
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
			defer cancel()
			_, err := actor.AskAs[string](ctx, client.Actor[string](c, "/user/api"), "take your time")
			failed <- err
		}()
		time.Sleep(time.Second)
		closed := make(chan error)
		go func() { closed <- gateways[first].Close(context.Background()) }()
		require.NotEqual(t, first, testkit.ExpectAs[client.Connected](connected).Addr)
		time.Sleep(time.Second)
		require.Empty(t, closed, "it waits for the answer")
		require.NoError(t, news.Publish(p.inside, "rain"))
		reader.Expect("rain")
		reader.ExpectNoMessage(time.Second)
		require.ErrorIs(t, <-failed, actor.ErrTimeout)
		require.NoError(t, <-closed)
	})
}

func TestRequestsOnTheirWayFailWithTheConnection(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(*actor.Context) {})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		c := p.connect(t, client.Config{})
		ref := client.Actor[string](c, "/user/api")
		ask := func() chan error {
			failed := make(chan error, 1)
			go func() {
				_, err := actor.AskAs[string](context.Background(), ref, "work")
				failed <- err
			}()
			time.Sleep(time.Second)
			return failed
		}
		failed := ask()
		p.net.Break(home, "gate:1")
		require.ErrorIs(t, <-failed, client.ErrDisconnected)
		failed = ask()
		require.NoError(t, c.Close(context.Background()))
		require.ErrorIs(t, <-failed, client.ErrClosed)
		require.ErrorIs(t, <-ask(), actor.ErrDeadLetter)
		require.NoError(t, c.Close(context.Background()))
	})
}

// Watching an entity, a missing actor or a forbidden actor results in Terminated at once.
func TestWatchingAnUnwatchableRefGivesTerminatedAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "secret", func(*actor.Context) {})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/nobody")}})
		refused := testkit.NewEventProbe[client.Refused](t, p.outside)
		c, probe := p.connect(t, client.Config{}), testkit.NewProbe(t, p.outside)
		for _, ref := range []actor.Ref[string]{
			client.Entity[string](c, "account", "1"), client.Actor[string](c, "/user/nobody"), client.Actor[string](c, "/user/secret"),
		} {
			probe.Watch(ref)
			probe.ExpectTerminated(ref)
		}
		require.Contains(t, testkit.ExpectAs[client.Refused](refused).Reason, "Config.Allow")
		require.NoError(t, c.Close(context.Background()))
		late := client.Actor[string](c, "/user/nobody")
		probe.Watch(late)
		probe.ExpectTerminated(late)
	})
}

// A watch begins when the client is connected. It ends with the actor, with the connection, or
// with the client.
func TestWatchersReceiveTerminatedWhenTheActorConnectionOrClientStops(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, p pair, c *client.Client){
		"the actor stops": func(_ *testing.T, p pair, _ *client.Client) { p.inside.StopActor(p.inside.RefAt("", "/user/api")) },
		"the line breaks": func(_ *testing.T, p pair, _ *client.Client) { p.net.Break(home, "gate:1") },
		"the client ends": func(t *testing.T, _ pair, c *client.Client) { require.NoError(t, c.Close(context.Background())) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p pair) {
				p.spawn(t, "api", func(*actor.Context) {})
				c := p.connect(t, client.Config{})
				ref, one, two := client.Actor[string](c, "/user/api"), testkit.NewProbe(t, p.outside), testkit.NewProbe(t, p.outside)
				one.Watch(ref)
				two.Watch(ref)
				time.Sleep(time.Second)
				p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
				two.ExpectNoMessage(time.Minute)
				end(t, p, c)
				one.ExpectTerminated(ref)
				two.ExpectTerminated(ref)
			})
		})
	}
}

// The gateway forgets a watch when the last watcher has unwatched.
func TestTheGatewayDropsAWatchWhenTheLastWatcherUnwatches(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "api", func(*actor.Context) {})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		ref := client.Actor[string](p.connect(t, client.Config{}), "/user/api")
		actors := func() (n int) {
			time.Sleep(time.Second)
			for range p.inside.Tree() {
				n++
			}
			return n
		}
		before := actors()
		var watchers []actor.PID
		for range 2 {
			w, err := p.outside.Spawn("", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					switch ctx.Message() {
					case "watch":
						ctx.Watch(ref)
					case "unwatch":
						ctx.Unwatch(ref)
					default:
						t.Errorf("%v", ctx.Message())
					}
				})
			})
			require.NoError(t, err)
			w.Tell("watch")
			watchers = append(watchers, w)
		}
		require.Equal(t, before+1, actors(), "one watches for both")
		watchers[0].Tell("unwatch")
		require.Equal(t, before+1, actors())
		watchers[1].Tell("unwatch")
		require.Equal(t, before, actors())
		p.inside.StopActor(p.inside.RefAt("", "/user/api"))
		time.Sleep(time.Second)
	})
}

// later is an answer that is due.
type later struct{ to actor.PID }

// An actor in the cluster keeps a ref from a client's message, answers through it later, and is
// notified when the client is gone.
func TestTheClusterCanUseARefFromAClientsMessage(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		ended := make(chan bool, 1)
		p.spawn(t, "api", func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case actor.PID:
				ctx.Watch(m)
				ctx.After(5*time.Minute, later{m})
			case later:
				m.to.Tell("much later")
			case actor.Terminated:
				ended <- true
			}
		})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		c, probe := p.connect(t, client.Config{}), testkit.NewProbe(t, p.outside)
		client.Actor[actor.PID](c, "/user/api").Tell(probe.PID())
		time.Sleep(6 * time.Minute)
		probe.Expect("much later")
		time.Sleep(6 * time.Minute)
		require.Empty(t, ended, "it was used")
		require.NoError(t, c.Close(context.Background()))
		<-ended
	})
}

func TestTracesFollowMessages(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		traces := make(chan actor.Trace, 2)
		p.spawn(t, "api", func(ctx *actor.Context) {
			traces <- ctx.Trace()
			ctx.Reply("seen")
		})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
		ref := client.Actor[any](p.connect(t, client.Config{}), "/user/api")
		ref.Tell(actor.WithTrace("one", "00-1"))
		require.Equal(t, actor.Trace("00-1"), <-traces)
		_, err := actor.AskAs[string](context.Background(), ref, actor.WithTrace("two", "00-2"))
		require.NoError(t, err)
		require.Equal(t, actor.Trace("00-2"), <-traces)
	})
}

func TestTheBufferIsBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		c := p.connect(t, client.Config{BufferMax: 10 << 10})
		ref := client.Actor[string](c, "/user/api")
		lost := testkit.NewEventProbe[actor.DeadLetter](t, p.outside)
		failed := make(chan error, 1)
		go func() {
			_, err := actor.AskAs[string](context.Background(), ref, strings.Repeat("x", 1000))
			failed <- err
		}()
		synctest.Wait()
		for i := range 20 {
			ref.Tell(fmt.Sprintf("%1000d", i))
		}
		require.ErrorIs(t, <-failed, client.ErrBufferFull, "the oldest one gives way")
		for i := range 12 {
			d := testkit.ExpectAs[actor.DeadLetter](lost)
			require.Equal(t, actor.DropBufferFull, d.Reason)
			require.Equal(t, fmt.Sprintf("%1000d", i), d.Message)
		}
		arrived := make(chan string, 20)
		p.spawn(t, "api", func(ctx *actor.Context) { arrived <- ctx.Message().(string) })
		for range 2 {
			g := p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}})
			for i := 12; i < 20; i++ {
				require.Equal(t, fmt.Sprintf("%1000d", i), <-arrived)
			}
			require.NoError(t, g.Close(context.Background()))
			for i := 12; i < 20; i++ {
				ref.Tell(fmt.Sprintf("%1000d", i))
			}
			lost.ExpectNoMessage(time.Second) // sending the earlier messages has freed the buffer
		}
	})
}

func TestAClientGivesUp(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		closed := testkit.NewEventProbe[client.Closed](t, p.outside)
		connected := testkit.NewEventProbe[client.Connected](t, p.outside)
		g := p.serve(t, gateway.Config{})
		p.connect(t, client.Config{GiveUpAfter: 3 * time.Second})
		connected.Expect(client.Connected{Addr: "gate:1"})
		closed.ExpectNoMessage(time.Minute)
		require.NoError(t, g.Close(context.Background()))
		began := time.Now()
		require.ErrorContains(t, testkit.ExpectAs[client.Closed](closed).Err, "gate:1")
		require.Equal(t, 3*time.Second, time.Since(began))
	})
}

func TestStartRejectsAnInvalidConfig(t *testing.T) {
	for want, cfg := range map[string]client.Config{
		"Contacts is empty":  {},
		"write host:port":    {Contacts: []string{"gate"}},
		"Timeout is 1ms":     {Contacts: []string{"gate:1"}, Timeout: time.Millisecond},
		"BufferMax is -1":    {Contacts: []string{"gate:1"}, BufferMax: -1},
		"GiveUpAfter is -1s": {Contacts: []string{"gate:1"}, GiveUpAfter: -time.Second},
	} {
		_, err := client.Start(nil, cfg)
		require.ErrorContains(t, err, want)
	}
}

// An order that depended on a map would make a simulation unrepeatable.
func TestRequestsOfABrokenConnectionFailInOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		p.spawn(t, "silent", func(*actor.Context) {})
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/silent")}})
		silent := client.Actor[string](p.connect(t, client.Config{}), "/user/silent")
		const requests = 20
		failed := make(chan int, requests)
		for i := range requests {
			asker := p.outside.Promise(time.Minute, func(any, error) { failed <- i })
			require.NoError(t, silent.TellFrom("hello", asker.PID()))
		}
		time.Sleep(100 * time.Millisecond)
		p.net.Break(home, "gate:1")
		for i := range requests {
			require.Equal(t, i, <-failed)
		}
	})
}

// The client takes longer to handle one piece of data than either end waits for a sign of progress.
func TestAClientWhoseActorIsSlowStaysConnected(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		const count = 1500
		p.spawn(t, "source", func(ctx *actor.Context) {
			for i := range count {
				ctx.Reply(i)
			}
		})
		p.serve(t, gateway.Config{BufferMax: 64 << 10, Allow: []gateway.Target{gateway.Actor("/user/source")}})
		var handled atomic.Int64
		slow, err := p.outside.Spawn("slow", func() actor.Actor {
			return actor.Func(func(*actor.Context) {
				time.Sleep(50 * time.Millisecond)
				handled.Add(1)
			})
		}, actor.Mailbox{Max: 10, Overflow: actor.BlockSender})
		require.NoError(t, err)
		require.NoError(t, client.Actor[any](p.connect(t, client.Config{}), "/user/source").TellFrom("begin", slow))
		time.Sleep(2 * time.Minute)
		require.EqualValues(t, count, handled.Load())
	})
}

func TestTheRefOfAClientsActorIsEqualAfterARoundTrip(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		senders := make(chan actor.PID, 1)
		p.spawn(t, "server", func(ctx *actor.Context) { senders <- ctx.Sender() })
		p.serve(t, gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/server")}})
		caller, err := p.outside.Spawn("caller", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		require.NoError(t, client.Actor[any](p.connect(t, client.Config{}), "/user/server").TellFrom("hello", caller))
		sender := <-senders
		parsed, err := p.inside.ParseRef(sender.String())
		require.NoError(t, err)
		require.True(t, parsed == sender)
	})
}
