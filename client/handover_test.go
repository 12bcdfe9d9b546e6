package client_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/remote/transport"
)

// ledger is a node with the gateways "gate:1" and "gate:2", and a client that begins with the first. The
// actor /user/ledger stores 100 lines a second, and has a small mailbox that blocks senders. The actor
// /user/api answers at once.
type ledger struct {
	pair
	t      *testing.T
	first  *gateway.Gateway
	client *client.Client
	ref    actor.Ref[string]
	sent   []string

	mu     sync.Mutex
	stored []string
}

// withLedger runs f once the client is connected. If impostor isn't nil, it accepts the connections at
// "gate:1" in place of a gateway.
func withLedger(t *testing.T, cfg client.Config, impostor func(transport.Conn), f func(l *ledger)) {
	inBubble(t, func(t *testing.T, p pair) {
		l := &ledger{pair: p, t: t}
		_, err := actor.SpawnTyped(p.inside, "ledger", func() actor.Receiver[string] { return l }, actor.Mailbox{Max: 2, Overflow: actor.BlockSender})
		require.NoError(t, err)
		p.spawn(t, "api", func(ctx *actor.Context) { ctx.Reply("here") })
		allow := []gateway.Target{gateway.Actor("/user/ledger"), gateway.Actor("/user/api")}
		if impostor == nil {
			l.first = p.serve(t, gateway.Config{Allow: allow})
		} else {
			listener, err := p.net.Node("gate:1").Listen("gate:1", impostor)
			require.NoError(t, err)
			defer listener.Close()
		}
		cfg.Contacts = []string{"gate:1", "gate:2"}
		l.client = start(t, p.net, p.outside, cfg)
		l.ref = client.Actor[string](l.client, "/user/ledger")
		time.Sleep(time.Second)
		_, err = gateway.Start(p.inside, gateway.Config{Listen: "gate:2", Transport: p.net.Node("gate:2"), Allow: allow})
		require.NoError(t, err)
		f(l)
	})
}

func (l *ledger) Receive(ctx *actor.Context, line string) {
	time.Sleep(10 * time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored = append(l.stored, strings.TrimSpace(line))
	if !ctx.Sender().IsZero() {
		ctx.Reply("stored")
	}
}

// next returns a line of 100 bytes. The lines are sorted in the order of these calls.
func (l *ledger) next() string {
	l.sent = append(l.sent, fmt.Sprintf("%06d", len(l.sent)))
	return fmt.Sprintf("%100s", l.sent[len(l.sent)-1])
}

func (l *ledger) tell(lines int) {
	for range lines {
		l.ref.Tell(l.next())
	}
	synctest.Wait()
}

// closeFirst begins to close the first gateway, which may take the given time.
func (l *ledger) closeFirst(within time.Duration) {
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		_ = l.first.Close(ctx) // the tests check which lines have arrived
	}()
	synctest.Wait()
}

// finish closes the client, and requires that the stored lines are in order, and include the last one.
// It returns the number of missing lines, and the result of Close.
func (l *ledger) finish() (missing int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	err = l.client.Close(ctx)
	time.Sleep(time.Minute)
	l.mu.Lock()
	defer l.mu.Unlock()
	require.True(l.t, slices.IsSorted(l.stored), "an older line has followed a newer one")
	require.Equal(l.t, l.sent[len(l.sent)-1], l.stored[len(l.stored)-1])
	return len(l.sent) - len(l.stored), err
}

func (l *ledger) requireComplete() {
	missing, err := l.finish()
	require.NoError(l.t, err)
	require.Zero(l.t, missing)
}

// The import is several times as large as the client's buffer, so Tell must block during the handover.
func TestAnImportStaysCompleteAndInOrderWhenItsGatewayCloses(t *testing.T) {
	withLedger(t, client.Config{BufferMax: 256 << 10}, nil, func(l *ledger) {
		l.tell(700)
		l.closeFirst(time.Minute)
		l.tell(2000)
		l.requireComplete()
	})
}

func TestAnAskWaitsOnlyForTheOldGatewaysMessagesToItsOwnTarget(t *testing.T) {
	withLedger(t, client.Config{}, nil, func(l *ledger) {
		l.tell(1000)
		l.closeFirst(time.Minute)
		began := time.Now()
		require.Equal(l.t, "here", ask(l.t, client.Actor[string](l.client, "/user/api"), "where"))
		require.Zero(l.t, time.Since(began))

		_, err := actor.AskAs[string](actor.WithAskTimeout(l.t.Context(), 7*time.Second), l.ref, "never stored")
		require.ErrorIs(l.t, err, actor.ErrTimeout)
		require.ErrorContains(l.t, err, "a stopping gateway is still passing on")
		_, err = actor.AskAs[string](l.t.Context(), l.ref, l.next())
		require.NoError(l.t, err)
		l.requireComplete()
	})
}

func TestATellDoesNotOvertakeAsksThatWaitInTheOldGateway(t *testing.T) {
	withLedger(t, client.Config{}, nil, func(l *ledger) {
		answers := make(chan error, 100)
		for range cap(answers) {
			line := l.next()
			go func() {
				_, err := actor.AskAs[string](context.Background(), l.ref, line)
				answers <- err
			}()
			synctest.Wait()
		}
		l.closeFirst(time.Minute)
		l.tell(1)
		for range cap(answers) {
			require.NoError(l.t, <-answers)
		}
		l.requireComplete()
	})
}

func TestAHandoverEndsWithTheOldConnection(t *testing.T) {
	for title, c := range map[string]struct{ closeWithin, lasts time.Duration }{
		"the gateway runs out of time": {3 * time.Second, 3 * time.Second},
		"the client stops waiting":     {time.Hour, 30 * time.Second},
	} {
		t.Run(title, func(t *testing.T) {
			withLedger(t, client.Config{}, nil, func(l *ledger) {
				l.tell(3500)
				l.closeFirst(c.closeWithin)
				began := time.Now()
				_, err := actor.AskAs[string](actor.WithAskTimeout(l.t.Context(), time.Minute), l.ref, l.next())
				require.NoError(l.t, err)
				require.InDelta(l.t, c.lasts, time.Since(began), float64(100*time.Millisecond))
				missing, err := l.finish()
				require.ErrorContains(l.t, err, "hasn't acknowledged")
				require.EqualValues(l.t, missing, l.inside.Dropped(actor.DropConnectionLost))
			})
		})
	}
}

// leavingGateway says Goodbye when it has received a tell, and never acknowledges that.
type leavingGateway struct {
	conn           *framing.Conn
	answersBarrier bool
}

func (g *leavingGateway) Closed(error) {}

func (g *leavingGateway) Frame(b []byte) error {
	f, err := core.Decode(b)
	switch {
	case f.Kind == core.Hello:
		g.conn.Send(core.Frame{Kind: core.Welcome}.Append(nil))
	case f.Kind == core.Tell:
		g.conn.Send(core.Frame{Kind: core.Goodbye}.Append(nil))
	case f.Number == core.HandoverBarrier && g.answersBarrier:
		g.conn.Send(core.Frame{Kind: core.Answer, Number: f.Number}.Append(nil))
	}
	return err
}

func TestAGatewayThatFailsAfterItsGoodbyeFailsNoLaterAsk(t *testing.T) {
	for title, c := range map[string]struct {
		answersBarrier bool
		within         time.Duration
	}{"its node has lost the cluster": {true, time.Second}, "its machine has vanished": {false, 2600 * time.Millisecond}} {
		t.Run(title, func(t *testing.T) {
			impostor := func(stream transport.Conn) {
				g := &leavingGateway{answersBarrier: c.answersBarrier}
				g.conn = framing.New(core.FrameMax, g)
				g.conn.Attach(stream)
			}
			withLedger(t, client.Config{}, impostor, func(l *ledger) {
				api := client.Actor[string](l.client, "/user/api")
				api.Tell("lost")
				synctest.Wait()
				began := time.Now()
				require.Equal(l.t, "here", ask(l.t, api, "where"))
				require.WithinRange(l.t, time.Now(), began.Add(time.Second), began.Add(c.within))
			})
		})
	}
}

// unheard is a transport whose peers don't learn that a connection was closed.
type unheard struct{ transport.Transport }

type unheardConn struct{ transport.Conn }

func (u unheard) Dial(addr string, done func(transport.Conn, error)) func() {
	return u.Transport.Dial(addr, func(conn transport.Conn, err error) { done(unheardConn{conn}, err) })
}

func (unheardConn) Close() {}

func TestTheBacklogOfASilentClientDoesNotFollowItsNewerTells(t *testing.T) {
	for offset := time.Duration(0); offset < 500*time.Millisecond; offset += 120 * time.Millisecond {
		withLedger(t, client.Config{}, nil, func(l *ledger) {
			require.NoError(l.t, l.client.Close(l.t.Context()))
			l.net.Cut(home, "gate:2")
			var err error
			l.client, err = client.Start(l.outside, client.Config{Contacts: []string{"gate:1", "gate:2"}, Transport: unheard{l.net.Node(home)}})
			require.NoError(l.t, err)
			l.ref = client.Actor[string](l.client, "/user/ledger")
			l.tell(1000)
			time.Sleep(time.Second + offset)
			l.net.Heal(home, "gate:2")
			l.net.Stall(home, "gate:1")
			defer l.net.Cut(home, "gate:1")
			defer l.net.Cut(home, "gate:2")
			time.Sleep(2600 * time.Millisecond) // the client has failed over by now
			l.tell(1)
			l.closeFirst(time.Minute) // a redirection must not resume the backlog either
			missing, err := l.finish()
			require.Error(l.t, err)
			require.EqualValues(l.t, missing, l.inside.Dropped(actor.DropConnectionLost))
		})
	}
}

func TestAPausedBacklogContinuesWhenItsClientIsHeardAgain(t *testing.T) {
	withLedger(t, client.Config{}, nil, func(l *ledger) {
		l.tell(1000)
		time.Sleep(1100 * time.Millisecond) // until just after a ping
		l.net.Stall(home, "gate:1")
		time.Sleep(1700 * time.Millisecond) // the backlog has paused, and the client hasn't failed over yet
		l.net.Heal(home, "gate:1")
		l.requireComplete()
	})
}

// Such a client pings less often than the gateway checks on it.
func TestTheBacklogOfAPatientClientDoesNotPauseBetweenItsPings(t *testing.T) {
	withLedger(t, client.Config{Timeout: 3 * time.Minute}, nil, func(l *ledger) {
		began := time.Now()
		l.tell(4000)
		_, err := actor.AskAs[string](actor.WithAskTimeout(l.t.Context(), time.Hour), l.ref, l.next())
		require.NoError(l.t, err)
		require.Less(l.t, time.Since(began), 41*time.Second)
	})
}
