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
	"github.com/troupe-go/troupe/client/internal/line"
	"github.com/troupe-go/troupe/internal/release"
)

// The messages of the agent.
type (
	// incoming is a frame from a gateway that is about the connection.
	incoming struct {
		line  *line.Line
		frame core.Frame
	}
	// ended reports the end of a line.
	ended struct {
		line *line.Line
		err  error
	}
	// subscriber says that the subscriptions of an actor have changed.
	subscriber struct{ who actor.PID }

	tick    struct{}                  // it is time for a sign of life
	redial  struct{}                  // the pause is over
	overdue struct{ line *line.Line } // a gateway that stops has taken too long
	giveUp  struct{}                  // Config.GiveUpAfter has passed
)

const (
	signs    = 4                // pings within Config.Timeout
	leaveMax = 30 * time.Second // how long a gateway that stops may take to answer
)

var (
	errSilent  = errors.New("the gateway is silent")
	errLeaving = errors.New("the gateway stops")
)

// agent is the actor that owns the connection.
type agent struct {
	cfg      Config
	out      *outbox
	contacts core.Contacts
	random   *rand.Rand

	line     *line.Line          // nil: the client pauses
	lines    map[*line.Line]bool // all that haven't ended, also those that the client has left
	stopped  *atomic.Bool        // for the handlers of the lines
	refs     *refs               // that were in messages of the cluster
	addr     string              // of the gateway at the other end
	welcome  bool                // the gateway has let the client in
	received uint64              // bytes on the line at the last tick
	silent   int                 // ticks without any

	watches   map[uint64]*watch
	lastWatch uint64
	gaveUp    error

	otherVersion map[string]error // the contact points whose last answer was that they speak another version
	refusedOn    *line.Line       // the last line with such an answer
	lastFailure  error            // of an attempt to connect
}

func newAgent(sys *actor.System, cfg Config, out *outbox) *agent {
	return &agent{
		cfg: cfg, out: out, contacts: core.NewContacts(cfg.Contacts, sys.UID()), random: sys.Rand("client"),
		lines: map[*line.Line]bool{}, stopped: &atomic.Bool{}, watches: map[uint64]*watch{}, otherVersion: map[string]error{},
	}
}

// PreStart begins to connect.
func (a *agent) PreStart(ctx *actor.Context) error {
	a.out.start()
	a.refs = &refs{sys: ctx.System(), agent: ctx.Self(), out: a.out}
	ctx.Every(a.cfg.Timeout/signs, tick{})
	a.look(ctx)
	a.dial(ctx)
	return nil
}

// PostStop ends the connection and tells everybody who waits.
func (a *agent) PostStop(ctx *actor.Context) {
	a.stopped.Store(true)
	for l := range a.lines { //det:ok they don't depend on each other
		l.Close(ErrClosed)
	}
	a.out.close()
	a.endWatches(ctx, true)
	ctx.System().Publish(Closed{Err: a.gaveUp})
}

// Receive handles messages of the program, of the line and of timers.
func (a *agent) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case incoming:
		a.arrived(ctx, m)
	case ended:
		a.ended(ctx, m)
	case subscriber:
		if len(a.out.subscribed(m.who)) > 0 {
			ctx.Watch(m.who)
		} else {
			ctx.Unwatch(m.who)
		}
	case actor.Terminated:
		a.out.subscribe(false, a.out.subscribed(m.Ref)...)
	case watched:
		a.watched(m)
	case tick:
		a.tick(ctx)
	case redial:
		a.dial(ctx)
	case overdue:
		m.line.Close(errLeaving)
	case giveUp:
		a.gaveUp = fmt.Errorf("none of the contact points %s has answered for %v", strings.Join(a.contacts.All(), ", "), a.cfg.GiveUpAfter)
		if a.lastFailure != nil {
			a.gaveUp = fmt.Errorf("%w; the last attempt: %w", a.gaveUp, a.lastFailure)
		}
		ctx.Log().Warn().Err(a.gaveUp).Msg("the client gives up")
		ctx.Stop(ctx.Self())
	default:
		ctx.Unhandled()
	}
}

// look begins the search for a gateway.
func (a *agent) look(ctx *actor.Context) {
	if a.cfg.GiveUpAfter > 0 {
		ctx.AfterKey(giveUp{}, a.cfg.GiveUpAfter, giveUp{})
	}
}

// dial turns to the next contact point.
func (a *agent) dial(ctx *actor.Context) {
	in := &inbox{agent: ctx.Self(), out: a.out, refs: a.refs, scope: ctx.System().Scope(), stopped: a.stopped}
	in.scope.System = a.refs
	in.line = line.New(core.FrameMax, in)
	a.lines[in.line] = true
	a.line, a.addr, a.welcome, a.received, a.silent = in.line, a.contacts.Next(), false, 0, 0
	a.write(core.Frame{Kind: core.Hello, Number: core.Version, Within: a.cfg.Timeout / signs, Actor: ctx.Self().Location().Append(nil), Text: release.Current()})
	a.line.Dial(a.cfg.Transport, a.addr)
}

func (a *agent) write(f core.Frame) { a.line.Send(f.Append(nil)) }

// tick sends a sign of life, and leaves a gateway that has given none for too long.
func (a *agent) tick(ctx *actor.Context) {
	if a.line == nil {
		return
	}
	if now := a.line.Received(); now != a.received {
		a.received, a.silent = now, 0
	} else if a.silent++; a.silent >= signs {
		a.line.Close(errSilent)
		a.lost(ctx, errSilent)
		return
	}
	if a.welcome {
		a.write(core.Frame{Kind: core.Ping})
	}
}

// ended handles the end of the current line, or of an earlier one.
func (a *agent) ended(ctx *actor.Context, m ended) {
	delete(a.lines, m.line)
	if m.line == a.line {
		a.lost(ctx, m.err)
		return
	}
	a.out.fail(m.line, fmt.Errorf("%w: %w", ErrDisconnected, m.err))
}

// lost turns to another gateway. It pauses only if none has answered lately.
func (a *agent) lost(ctx *actor.Context, err error) {
	a.out.shut()
	a.out.fail(a.line, fmt.Errorf("%w: %w", ErrDisconnected, err))
	a.leave(ctx, err)
}

// leave turns away from the current line, which may still bring answers.
func (a *agent) leave(ctx *actor.Context, err error) {
	if a.welcome {
		ctx.Log().Warn().Str("gateway", a.addr).Err(err).Msg("disconnected from the cluster")
		ctx.System().Publish(Disconnected{Addr: a.addr, Err: err})
		a.look(ctx)
	} else {
		ctx.Log().Debug().Str("gateway", a.addr).Err(err).Msg("a contact point doesn't let the client in")
		if a.line != a.refusedOn {
			delete(a.otherVersion, a.addr)
			a.lastFailure = fmt.Errorf("%s: %w", a.addr, err)
		}
	}
	a.line, a.welcome = nil, false
	a.endWatches(ctx, false)
	if rounds := a.contacts.Failed(); rounds > 0 {
		pause := actor.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
		ctx.After(pause.Delay(rounds-1, a.random), redial{})
		return
	}
	a.dial(ctx)
}

// arrived handles a frame from a gateway.
func (a *agent) arrived(ctx *actor.Context, m incoming) {
	if m.line != a.line {
		return // from a gateway that the client has left
	}
	switch m.frame.Kind {
	case core.Welcome:
		a.welcomed(ctx)
	case core.Gateways:
		if a.contacts.Announce(strings.Split(m.frame.Text, ",")) {
			ctx.System().Publish(ContactsChanged{Contacts: a.contacts.All()})
		}
	case core.Ended:
		a.endWatch(ctx, m.frame.Number)
	case core.Goodbye:
		a.out.shut()
		a.write(core.Frame{Kind: core.Goodbye}) // nothing more follows on this line
		ctx.After(leaveMax, overdue{m.line})
		a.leave(ctx, errLeaving)
	case core.Refused:
		if !a.welcome && m.frame.Number != 0 {
			a.refusedVersion(ctx, m.frame)
			return
		}
		ctx.Log().Warn().Stringer("target", m.frame.Target).Str("reason", m.frame.Text).Msg("the cluster has refused something")
		ctx.System().Publish(Refused{Target: m.frame.Target.String(), Reason: m.frame.Text})
	}
}

// refusedVersion handles a gateway that speaks another version of the protocol. If all contact
// points do, waiting asks fail with that cause. The client keeps dialing: they may be upgraded.
func (a *agent) refusedVersion(ctx *actor.Context, f core.Frame) {
	err := fmt.Errorf("the gateway at %s refuses the client: %s", a.addr, f.Text)
	if a.otherVersion[a.addr] == nil {
		ctx.Log().Error().Err(err).Msg("can't talk to this gateway")
	}
	ctx.System().Publish(Refused{Target: f.Target.String(), Reason: f.Text})
	a.otherVersion[a.addr], a.refusedOn, a.lastFailure = err, a.line, err
	if !slices.ContainsFunc(a.contacts.All(), func(addr string) bool { return a.otherVersion[addr] == nil }) {
		a.out.failWaitingAsks(err)
	}
}

// welcomed sends what has waited for a connection.
func (a *agent) welcomed(ctx *actor.Context) {
	a.welcome, a.lastFailure = true, nil
	clear(a.otherVersion)
	a.contacts.Succeeded()
	ctx.CancelKey(giveUp{})
	ctx.Log().Info().Str("gateway", a.addr).Msg("connected to the cluster")
	ctx.System().Publish(Connected{Addr: a.addr})
	a.sendWatches()
	a.out.open(a.line)
}
