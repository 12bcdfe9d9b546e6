package client

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/base/release"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
)

// The messages of the connector.
type (
	// incoming is a frame from a gateway that is about the connection.
	incoming struct {
		conn  *framing.Conn
		frame core.Frame
	}
	ended struct {
		conn *framing.Conn
		err  error
	}
	// subscriber says that the subscriptions of an actor have changed.
	subscriber struct{ who actor.PID }

	tick           struct{}                     // it is time for a heartbeat
	redial         struct{}                     // the pause is over
	goodbyeTimeout struct{ conn *framing.Conn } // a gateway that stops has taken too long
	giveUp         struct{}                     // Config.GiveUpAfter has passed
)

const (
	pingsPerTimeout = 4
	maxGoodbye      = 30 * time.Second // how long a gateway that stops may take to answer
)

var (
	errSilent  = errors.New("the gateway is silent")
	errLeaving = errors.New("the gateway stops")
)

// connector is the actor that owns the connection.
type connector struct {
	cfg      Config
	out      *sendQueue
	contacts core.Contacts
	random   *rand.Rand

	conn      *framing.Conn   // nil: the client pauses
	conns     []*framing.Conn // all that haven't ended, also those that the client has left
	stopped   *atomic.Bool    // for the handlers of the connections
	refs      *refs           // that were in messages of the cluster
	addr      string          // of the gateway at the other end
	connected bool            // the gateway has let the client in
	received  uint64          // bytes on the connection at the last tick
	silent    int             // ticks without any

	watches      map[uint64]*watch
	watchNumbers map[actor.PID]uint64 // the keys of watches, by ref
	lastWatch    uint64
	gaveUp       error

	otherVersion map[string]error // the contact points whose last answer was that they speak another version
	refusedOn    *framing.Conn    // the last connection on which a gateway has refused the client
	failures     map[string]error // why the contact points have failed since the last connection
}

func newConnector(sys *actor.System, cfg Config, out *sendQueue) *connector {
	return &connector{
		cfg: cfg, out: out, contacts: core.NewContacts(cfg.Contacts, sys.UID()), random: sys.Rand("client"),
		stopped: &atomic.Bool{}, watches: map[uint64]*watch{}, watchNumbers: map[actor.PID]uint64{}, otherVersion: map[string]error{},
		failures: map[string]error{},
	}
}

func (c *connector) PreStart(ctx *actor.Context) error {
	c.out.start()
	certificate.WatchTransport(ctx.System(), component(ctx), c.cfg.Transport)
	c.refs = &refs{sys: ctx.System(), connector: ctx.Self(), out: c.out}
	ctx.Every(c.cfg.Timeout/pingsPerTimeout, tick{})
	c.startGiveUpTimer(ctx)
	c.dial(ctx)
	return nil
}

func component(ctx *actor.Context) string { return "the client " + ctx.Self().Path() }

// PostStop ends the connection and tells everybody who waits.
func (c *connector) PostStop(ctx *actor.Context) {
	c.stopped.Store(true)
	certificate.Forget(ctx.System(), component(ctx))
	for _, l := range c.conns {
		l.Close(ErrClosed)
	}
	c.out.close()
	c.endWatches(ctx, true)
	ctx.System().Publish(Closed{Err: c.gaveUp})
}

// Receive handles messages of the program, of the connection and of timers.
func (c *connector) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case incoming:
		c.arrived(ctx, m)
	case ended:
		c.ended(ctx, m)
	case subscriber:
		if len(c.out.subscribed(m.who)) > 0 {
			ctx.Watch(m.who)
		} else {
			ctx.Unwatch(m.who)
		}
	case actor.Terminated:
		c.out.subscribe(false, c.out.subscribed(m.Ref)...)
	case watched:
		c.watched(m)
	case tick:
		c.tick(ctx)
	case redial:
		c.dial(ctx)
	case goodbyeTimeout:
		m.conn.Close(errLeaving)
	case giveUp:
		c.gaveUp = fmt.Errorf("none of the contact points %s has answered for %v", strings.Join(c.contacts.All(), ", "), c.cfg.GiveUpAfter)
		if len(c.failures) > 0 {
			c.gaveUp = fmt.Errorf("%w; %w", c.gaveUp, c.offline())
		}
		ctx.Log().Warn().Err(c.gaveUp).Msg("the client gives up")
		ctx.Stop(ctx.Self())
	default:
		ctx.Unhandled()
	}
}

// startGiveUpTimer limits the search for a gateway.
func (c *connector) startGiveUpTimer(ctx *actor.Context) {
	if c.cfg.GiveUpAfter > 0 {
		ctx.AfterKey(giveUp{}, c.cfg.GiveUpAfter, giveUp{})
	}
}

// dial turns to the next contact point.
func (c *connector) dial(ctx *actor.Context) {
	in := &inbox{connector: ctx.Self(), out: c.out, refs: c.refs, scope: ctx.System().Scope(), stopped: c.stopped}
	in.scope.System = c.refs
	in.conn = framing.New(core.FrameMax, in)
	c.conns = append(c.conns, in.conn)
	c.conn, c.addr, c.connected, c.received, c.silent = in.conn, c.contacts.Next(), false, 0, 0
	c.write(core.Frame{Kind: core.Hello, Number: core.Version, Within: c.cfg.Timeout / pingsPerTimeout, Actor: ctx.Self().Location().Append(nil), Text: release.Current()})
	c.conn.Dial(c.cfg.Transport, c.addr)
}

func (c *connector) write(f core.Frame) { c.conn.Send(f.Append(nil)) }

// tick sends a heartbeat, and leaves a gateway that has given none for too long.
func (c *connector) tick(ctx *actor.Context) {
	if c.conn == nil {
		return
	}
	if now := c.conn.Progress(); now != c.received {
		c.received, c.silent = now, 0
	} else {
		c.silent++
		if c.silent >= pingsPerTimeout {
			c.conn.Close(errSilent)
			c.lost(ctx, errSilent)
			return
		}
	}
	if c.connected {
		c.write(core.Frame{Kind: core.Ping, Number: c.received})
	}
}

// ended handles the end of the current connection, or of an earlier one.
func (c *connector) ended(ctx *actor.Context, m ended) {
	c.conns = slices.DeleteFunc(c.conns, func(l *framing.Conn) bool { return l == m.conn })
	if m.conn == c.conn {
		c.lost(ctx, m.err)
		return
	}
	c.out.fail(m.conn, fmt.Errorf("%w: %w", ErrDisconnected, m.err))
}

// lost turns to another gateway. It pauses only if none has answered lately.
func (c *connector) lost(ctx *actor.Context, err error) {
	c.out.disconnect()
	c.out.fail(c.conn, fmt.Errorf("%w: %w", ErrDisconnected, err))
	c.failOver(ctx, err)
}

// failOver turns away from the current connection, which may still bring answers.
func (c *connector) failOver(ctx *actor.Context, err error) {
	if c.connected {
		ctx.Log().Warn().Str("gateway", c.addr).Err(err).Msg("disconnected from the cluster")
		ctx.System().Publish(Disconnected{Addr: c.addr, Err: err})
		c.startGiveUpTimer(ctx)
		c.out.setOffline(fmt.Errorf("the connection to the gateway at %s has ended: %w", c.addr, err))
	} else {
		c.attemptFailed(ctx, err)
	}
	c.conn, c.connected = nil, false
	c.endWatches(ctx, false)
	if rounds := c.contacts.Failed(); rounds > 0 {
		pause := actor.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
		ctx.After(pause.Delay(rounds-1, c.random), redial{})
		return
	}
	c.dial(ctx)
}

// attemptFailed records why the current contact point hasn't let the client in.
func (c *connector) attemptFailed(ctx *actor.Context, err error) {
	if c.conn == c.refusedOn {
		return // the gateway has said why
	}
	delete(c.otherVersion, c.addr)
	switch {
	case c.conn.Established():
		err = fmt.Errorf("%w; the port accepts connections, but no gateway has answered: check that it is the Listen port of a gateway, and that both ends use the same TLS settings", err)
	case errors.Is(err, errSilent):
		err = fmt.Errorf("no connection within %v", c.cfg.Timeout)
	}
	c.contactFailed(ctx, err)
}

// contactFailed keeps the failure of the current contact point for askers. It warns once for each
// contact point until the client is connected again.
func (c *connector) contactFailed(ctx *actor.Context, err error) {
	event := ctx.Log().Debug
	if c.failures[c.addr] == nil {
		event = ctx.Log().Warn
	}
	event().Str("gateway", c.addr).Err(err).Msg("can't connect to a contact point; the client keeps trying")
	c.failures[c.addr] = err
	c.out.setOffline(c.offline())
}

// offline returns why the client has no connection.
func (c *connector) offline() error {
	err := errors.New("the client has no connection")
	for _, addr := range c.contacts.All() {
		if failure := c.failures[addr]; failure != nil {
			err = fmt.Errorf("%w; %s: %w", err, addr, failure)
		}
	}
	return err
}

// arrived handles a frame from a gateway.
func (c *connector) arrived(ctx *actor.Context, m incoming) {
	if m.conn != c.conn {
		return // from a gateway that the client has left
	}
	switch m.frame.Kind {
	case core.Welcome:
		c.welcomed(ctx)
	case core.Gateways:
		if c.contacts.Announce(strings.Split(m.frame.Text, ",")) {
			ctx.System().Publish(ContactsChanged{Contacts: c.contacts.All()})
		}
	case core.Ended:
		c.endWatch(ctx, m.frame.Number)
	case core.Goodbye:
		c.out.disconnect()
		c.write(core.Frame{Kind: core.Goodbye}) // nothing more follows on this connection
		ctx.After(maxGoodbye, goodbyeTimeout{m.conn})
		c.failOver(ctx, errLeaving)
	case core.Refused:
		if !c.connected && m.frame.Number != 0 {
			c.refusedVersion(ctx, m.frame)
			return
		}
		if !c.connected {
			c.refusedOn = c.conn
			delete(c.otherVersion, c.addr)
			c.contactFailed(ctx, fmt.Errorf("the gateway refuses the client: %s", m.frame.Text))
			ctx.System().Publish(Refused{Target: m.frame.Target.String(), Reason: m.frame.Text})
			return
		}
		ctx.Log().Warn().Stringer("target", m.frame.Target).Str("reason", m.frame.Text).Msg("the cluster has refused something")
		ctx.System().Publish(Refused{Target: m.frame.Target.String(), Reason: m.frame.Text})
	}
}

// refusedVersion handles a gateway that speaks another version of the protocol. If all contact
// points do, waiting asks fail with that cause. The client keeps dialing: they may be upgraded.
func (c *connector) refusedVersion(ctx *actor.Context, f core.Frame) {
	err := fmt.Errorf("the gateway at %s refuses the client: %s", c.addr, f.Text)
	if c.otherVersion[c.addr] == nil {
		ctx.Log().Error().Err(err).Msg("can't talk to this gateway")
	}
	ctx.System().Publish(Refused{Target: f.Target.String(), Reason: f.Text})
	c.otherVersion[c.addr], c.refusedOn, c.failures[c.addr] = err, c.conn, err
	c.out.setOffline(c.offline())
	if !slices.ContainsFunc(c.contacts.All(), func(addr string) bool { return c.otherVersion[addr] == nil }) {
		c.out.failWaitingAsks(err)
	}
}

// welcomed sends what has waited for a connection.
func (c *connector) welcomed(ctx *actor.Context) {
	c.connected = true
	clear(c.failures)
	clear(c.otherVersion)
	c.contacts.Succeeded()
	ctx.CancelKey(giveUp{})
	ctx.Log().Info().Str("gateway", c.addr).Msg("connected to the cluster")
	ctx.System().Publish(Connected{Addr: c.addr})
	c.sendWatches()
	c.out.open(c.conn)
}
