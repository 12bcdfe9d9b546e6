package client

import (
	"errors"
	"fmt"
	"maps"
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

// Messages that the connector actor receives.
type (
	// incoming carries a gateway's control frame, such as Welcome or Goodbye, to the connector.
	incoming struct {
		conn  *framing.Conn
		frame core.Frame
	}
	// ended notifies the connector that conn has closed because of err.
	ended struct {
		conn *framing.Conn
		err  error
	}
	// subscriber notifies the connector that the actor who has subscribed to a topic or
	// unsubscribed. The connector watches subscribers, to remove their subscriptions when they
	// stop.
	subscriber struct{ who actor.PID }

	tick           struct{}                     // timer for sending a heartbeat
	redial         struct{}                     // timer for the next connection attempt
	goodbyeTimeout struct{ conn *framing.Conn } // timer for closing the connection to a stopping gateway
	giveUp         struct{}                     // Config.GiveUpAfter has passed
)

// maxGoodbye is the time that a stopping gateway has to finish the client's messages.
const maxGoodbye = 30 * time.Second

var (
	errSilent  = errors.New("the gateway is silent")
	errLeaving = errors.New("the gateway stops")
)

// connector is the actor that manages the client's connection: it dials gateways, exchanges
// heartbeats and fails over.
type connector struct {
	cfg      Config
	out      *sendQueue
	contacts core.Contacts
	random   *rand.Rand

	conn      *framing.Conn   // current connection; nil during the backoff between attempts
	conns     []*framing.Conn // all open connections, including those to previous gateways
	stopped   *atomic.Bool    // set when the connector stops; read by each connection's inbox
	refs      *refs           // resolves the refs in messages from the cluster
	addr      string          // address of the current gateway
	connected bool            // the current gateway has accepted the handshake
	silence   silence         // detects that the current gateway has stopped sending

	watches      map[uint64]*watch
	watchNumbers map[actor.PID]uint64 // protocol number of the watch on each watched ref
	lastWatch    uint64
	gaveUp       error

	// otherVersion holds the error, by address, of each gateway that refused the latest attempt
	// because it uses another protocol version.
	otherVersion map[string]error
	refusedOn    *framing.Conn // the last connection on which a gateway has refused the client
	// failures holds the latest connection error of each gateway address. It is cleared when the
	// client connects.
	failures map[string]error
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

// PostStop closes all connections, fails the pending messages and asks, notifies all watchers, and
// publishes [Closed].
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

// Receive handles connection events, timers, and changes to subscriptions and watches.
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

// startGiveUpTimer schedules the client to close unless it connects within Config.GiveUpAfter. It
// does nothing if that setting is 0.
func (c *connector) startGiveUpTimer(ctx *actor.Context) {
	if c.cfg.GiveUpAfter > 0 {
		ctx.AfterKey(giveUp{}, c.cfg.GiveUpAfter, giveUp{})
	}
}

// dial starts connecting to the next gateway address, and queues the Hello frame.
func (c *connector) dial(ctx *actor.Context) {
	in := &inbox{connector: ctx.Self(), out: c.out, refs: c.refs, scope: ctx.System().Scope(), stopped: c.stopped}
	in.scope.System = c.refs
	in.conn = framing.New(core.FrameMax, in)
	c.conns = append(c.conns, in.conn)
	c.conn, c.addr, c.connected, c.silence = in.conn, c.contacts.Next(), false, silence{}
	c.write(core.Frame{Kind: core.Hello, Number: core.Version, Within: c.cfg.Timeout / pingsPerTimeout, Actor: ctx.Self().Location().Append(nil), Text: release.Current()})
	c.conn.Dial(c.cfg.Transport, c.addr)
}

func (c *connector) write(f core.Frame) { c.conn.Send(f.Append(nil)) }

// tick sends a heartbeat, or fails over if the gateway has sent nothing for Config.Timeout.
func (c *connector) tick(ctx *actor.Context) {
	for _, former := range c.out.silentHandovers() {
		former.Close(errSilent) // which ends the handover
	}
	switch {
	case c.conn == nil:
	case c.silence.step(c.conn.Progress()):
		c.conn.Close(errSilent)
		c.lost(ctx, errSilent)
	case c.connected:
		c.write(core.Frame{Kind: core.Ping, Number: c.silence.progress})
	}
}

// ended fails the requests that were pending on a closed connection. If that was the current
// connection, it also fails over to another gateway.
func (c *connector) ended(ctx *actor.Context, m ended) {
	c.conns = slices.DeleteFunc(c.conns, func(l *framing.Conn) bool { return l == m.conn })
	if m.conn == c.conn {
		c.lost(ctx, m.err)
		return
	}
	c.out.fail(m.conn, fmt.Errorf("%w: %w", ErrDisconnected, m.err))
}

// lost handles the failure of the current connection: it fails the pending asks, reports the
// unacknowledged tells as dead letters, and fails over to another gateway.
func (c *connector) lost(ctx *actor.Context, err error) {
	c.out.disconnect(false)
	c.out.fail(c.conn, fmt.Errorf("%w: %w", ErrDisconnected, err))
	c.failOver(ctx, err)
}

// failOver stops using the current connection and dials the next gateway, after a backoff if there
// have been more consecutive failures than known gateways. It doesn't close the old connection, on
// which replies may still arrive.
func (c *connector) failOver(ctx *actor.Context, err error) {
	if c.connected {
		ctx.Log().Warn().Str("gateway", c.addr).Err(err).Msg("disconnected from the cluster")
		ctx.System().Publish(Disconnected{Addr: c.addr, Err: err})
		if errors.Is(err, errSilent) || errors.Is(err, errLeaving) {
			c.contacts.Avoid()
		}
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

// attemptFailed records that the attempt to connect to the current gateway failed with err, and
// adds a troubleshooting hint where possible.
func (c *connector) attemptFailed(ctx *actor.Context, err error) {
	if c.conn == c.refusedOn {
		return // the gateway's own reason is already recorded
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

// contactFailed records err as the connection error of the current gateway address, so that failing
// asks can report it. It logs one warning per address and outage, and further failures at debug
// level.
func (c *connector) contactFailed(ctx *actor.Context, err error) {
	event := ctx.Log().Debug
	if c.failures[c.addr] == nil {
		event = ctx.Log().Warn
	}
	event().Str("gateway", c.addr).Err(err).Msg("can't connect to a contact point; the client keeps trying")
	c.failures[c.addr] = err
	c.out.setOffline(c.offline())
}

// offline returns an error that explains why the client is disconnected, with the latest failure of
// each gateway address.
func (c *connector) offline() error {
	err := errors.New("the client has no connection")
	for _, addr := range c.contacts.All() {
		if failure := c.failures[addr]; failure != nil {
			err = fmt.Errorf("%w; %s: %w", err, addr, failure)
		}
	}
	return err
}

// arrived handles a control frame from a gateway.
func (c *connector) arrived(ctx *actor.Context, m incoming) {
	if m.conn != c.conn {
		return // the frame is from a previous gateway
	}
	switch m.frame.Kind {
	case core.Welcome:
		c.welcomed(ctx)
	case core.Gateways:
		c.announced(ctx, m.frame)
	case core.Ended:
		c.endWatch(ctx, m.frame.Number)
	case core.Goodbye:
		c.out.disconnect(true)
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
		ctx.Log().Warn().Stringer("target", m.frame.Target).Str("reason", m.frame.Text).Msg("the cluster has refused an operation of this client")
		ctx.System().Publish(Refused{Target: m.frame.Target.String(), Reason: m.frame.Text})
	}
}

// announced replaces the gateway addresses that the client has learnt with those in f.
func (c *connector) announced(ctx *actor.Context, f core.Frame) {
	if !c.contacts.Announce(f.Announced()) {
		return
	}
	all := c.contacts.All()
	// Full gateways announce too, so the addresses can keep changing while the client can't connect.
	maps.DeleteFunc(c.failures, func(addr string, _ error) bool { return !slices.Contains(all, addr) })
	ctx.System().Publish(ContactsChanged{Contacts: all})
}

// refusedVersion handles a gateway's refusal of the client's protocol version. If all known
// gateways have refused it, the buffered asks fail with that error. The client keeps dialling,
// because the gateways may be upgraded.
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

// welcomed completes the handshake. It marks the client as connected, and sends the watches, the
// subscriptions and the buffered messages to the gateway.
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
