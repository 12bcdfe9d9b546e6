package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

const (
	registeredFor = time.Minute     // how long the key of a node stays after the node has died
	registerLimit = 2 * time.Second // for each attempt; two fit into a phase of the shutdown
	// registerAgain is the time after a failure. It is short because nodes that have started
	// meanwhile don't see this one, and mustn't form a cluster before they do.
	registerAgain = time.Second
)

// Register writes a contact point, usually the one of this node, and keeps it in etcd until the
// system stops. If the process dies, the key vanishes within a minute. Register returns at once.
// While etcd doesn't answer, it tries again every second, and the log says so.
func (e *Etcd) Register(sys *actor.System, contactPoint string) error {
	if err := e.register(sys, contactPoint); err != nil {
		return fmt.Errorf("register with etcd: %w", err)
	}
	return nil
}

func (e *Etcd) register(sys *actor.System, contactPoint string) error {
	if err := membership.ValidAddr(contactPoint); err != nil {
		return err
	}
	client, err := e.connect()
	if err != nil {
		return err
	}
	pid, err := sys.Internal().Spawn("", func() actor.Actor {
		return &registration{etcd: client, key: e.Prefix + contactPoint, value: contactPoint, ttl: cmp.Or(e.ttl, registeredFor)}
	})
	if err != nil {
		return err
	}
	return sys.OnStop(actor.PhaseBeforeSystemTerminate, "take "+contactPoint+" out of etcd", func(ctx context.Context) error {
		defer client.Close()
		var end actor.Latch
		pid.Tell(deregister{&end})
		return sys.Wait(ctx, &end)
	})
}

// Messages to a registration.
type (
	writeKey   struct{}
	deregister struct{ done *actor.Latch }
)

// registration is the actor that keeps a key in etcd.
type registration struct {
	etcd        *platform.Etcd
	key, value  string
	ttl         time.Duration // of the key; it is written again three times within that
	writing     bool
	end         *actor.Latch // to open when the key is gone; nil: the key stays
	lastFailure string       // of the last attempt
}

func (r *registration) PreStart(ctx *actor.Context) error {
	r.write(ctx)
	return nil
}

// Receive writes the key again, or deletes it permanently.
func (r *registration) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case writeKey:
		r.write(ctx)
	case deregister:
		r.end = m.done
		if !r.writing {
			r.delete(ctx)
		}
	default:
		ctx.Unhandled()
	}
}

func (r *registration) write(ctx *actor.Context) {
	if r.end != nil {
		return
	}
	r.writing = true
	r.ask(ctx, func(work context.Context) error {
		return r.etcd.Put(work, r.key, []byte(r.value), r.ttl)
	}, func(err error) {
		r.writing = false
		r.log(ctx, err)
		switch {
		case r.end != nil:
			r.delete(ctx)
		case err != nil:
			ctx.After(registerAgain, writeKey{})
		default:
			ctx.After(r.ttl/3, writeKey{})
		}
	})
}

func (r *registration) delete(ctx *actor.Context) {
	r.ask(ctx, func(work context.Context) error { return r.etcd.Delete(work, r.key) }, func(err error) {
		r.log(ctx, err)
		r.end.Open()
	})
}

// ask runs a request outside of the actor's turn.
func (r *registration) ask(ctx *actor.Context, request func(context.Context) error, then func(error)) {
	clock := ctx.System().Clock()
	actor.Go(ctx, func(work context.Context) (struct{}, error) {
		work, cancel := within(work, clock, registerLimit)
		defer cancel()
		return struct{}{}, request(work)
	}, func(_ struct{}, err error) { then(err) })
}

// log tells of a failure when it begins, and when it is over.
func (r *registration) log(ctx *actor.Context, err error) {
	lastFailure := ""
	if err != nil {
		lastFailure = err.Error()
	}
	switch {
	case lastFailure == r.lastFailure:
	case err != nil:
		ctx.Log().Warn().Str("contact point", r.value).Err(err).Msg("bootstrap can't register with etcd: other nodes may not find this one")
	default:
		ctx.Log().Info().Str("contact point", r.value).Msg("bootstrap is registered with etcd again")
	}
	r.lastFailure = lastFailure
}
