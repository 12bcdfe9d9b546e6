package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

const (
	registeredFor = time.Minute // TTL of a node's key in etcd
	// registerLimit is the timeout for writing or deleting the node's key in etcd. Two such
	// requests fit into one phase of the shutdown.
	registerLimit = 2 * time.Second
	// registerAgain is the delay before a failed registration is retried. It is short, because
	// other nodes can't find this node until it is registered, and must not form a cluster in the
	// meantime.
	registerAgain = time.Second
)

// Register adds contactPoint, usually this node's own, to etcd, and keeps it there until sys stops.
// If the process dies, the key expires within a minute. Register returns at once, and writes the
// key in the background. While etcd doesn't answer, the write is retried every second, and a
// warning is logged.
func (e *Etcd) Register(sys *actor.System, contactPoint string) error {
	if err := e.register(sys, contactPoint); err != nil {
		return fmt.Errorf("register with etcd: %w", err)
	}
	return nil
}

func (e *Etcd) register(sys *actor.System, contactPoint string) error {
	if err := memberdata.ValidAddr(contactPoint); err != nil {
		return err
	}
	client, err := e.connect()
	if err != nil {
		return err
	}
	pid, err := access.Spawner(sys).Spawn("", func() actor.Actor {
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

// Messages to the registration actor.
type (
	writeKey   struct{}
	deregister struct{ done *actor.Latch }
)

// registration is the actor that periodically renews a contact point's key in etcd, and deletes the
// key at shutdown.
type registration struct {
	etcd       *platform.Etcd
	key, value string
	ttl        time.Duration // TTL of the key in etcd; renewed after a third of this time
	writing    bool
	// end opens when the attempt to delete the node's key from etcd has finished. It is nil until
	// the shutdown requests that deletion.
	end         *actor.Latch
	lastFailure string // error text of the last etcd request; "" after a success
}

func (r *registration) PreStart(ctx *actor.Context) error {
	r.write(ctx)
	return nil
}

// Receive renews the key in etcd on writeKey, and deletes it on deregister.
func (r *registration) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case writeKey:
		r.write(ctx)
	case deregister:
		r.end = m.done
		// A write in progress could recreate the key, so in that case write's callback deletes it.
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

// ask runs request on another goroutine with the timeout registerLimit. In a later turn of the
// actor, the callback named then receives the request's error.
func (r *registration) ask(ctx *actor.Context, request func(context.Context) error, then func(error)) {
	clock := ctx.System().Clock()
	actor.Go(ctx, func(work context.Context) (struct{}, error) {
		work, cancel := within(work, clock, registerLimit)
		defer cancel()
		return struct{}{}, request(work)
	}, func(_ struct{}, err error) { then(err) })
}

// log logs the result of an etcd request if it differs from the previous result, so a lasting
// failure is logged once, and so is the recovery.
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
