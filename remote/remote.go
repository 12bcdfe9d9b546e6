package remote

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Remote connects an actor system to others. Make one with [Start]. All methods
// are safe for concurrent use.
type Remote struct{ endpoint operations }

// operations hides the generic containers of an endpoint from the packages that name a [Remote].
type operations interface {
	Addr() string
	Bound() string
	Quarantine(addr string, uid uint64)
	Probe(addr string)
	CheckConnection(addr string, uid uint64)
	PeerUID(addr string) uint64
	Stats() Stats
	Config() Config
	PeerStats() []PeerStats
	Offer(kind string, construct Constructor, opts ...actor.SpawnOption) error
	Spawn(ctx context.Context, addr string, req SpawnRequest) (actor.PID, error)
	SetSecretsOf(class Class, secrets ...Secret) error
	RevalidateCertificates() int
	RotateConnections(over time.Duration)
	Close()
	Flush(ctx context.Context) error
	linkTo(to actor.Location) actor.Link
}

// Addr returns the "host:port" by which other nodes know this one.
func (r *Remote) Addr() string { return r.endpoint.Addr() }

// Bound returns the "host:port" at which this node listens. It differs from Addr behind
// proxies and address translation.
func (r *Remote) Bound() string { return r.endpoint.Bound() }

// Quarantine declares the incarnation uid of the node at addr permanently dead. Its
// connections are closed, watchers of its actors get their Terminated, and it is refused
// when it connects again. Uid 0 means the incarnation that is known; if none is, nothing
// happens. Another incarnation at the same address is let in at once. Quarantine returns
// before all of that is done.
func (r *Remote) Quarantine(addr string, uid uint64) { r.endpoint.Quarantine(addr, uid) }

// Probe asks an address who is there, even if it was asked a moment ago. [Connected]
// reports an incarnation that wasn't known, [NotConnected] that there was no answer.
func (r *Remote) Probe(addr string) { r.endpoint.Probe(addr) }

// CheckConnection finds out whether the connections to a node still work. Call it when the
// incarnation uid doesn't answer although it should, and again while that lasts. If it answers
// on a new connection, and half a second later still not on the open ones, a firewall has
// forgotten these, or the host has moved: they are replaced, and [ConnectionLost] says what may
// be lost. Nothing happens if another incarnation is known, or none. CheckConnection doesn't
// block.
func (r *Remote) CheckConnection(addr string, uid uint64) { r.endpoint.CheckConnection(addr, uid) }

// PeerUID returns the uid of the incarnation known to be at addr, or 0.
func (r *Remote) PeerUID(addr string) uint64 { return r.endpoint.PeerUID(addr) }

// Stats returns the counts of this node. It is slow with many peers: call it every few
// seconds, not for every message.
func (r *Remote) Stats() Stats { return r.endpoint.Stats() }

// Config returns the configuration in force, with the defaults filled in; 0 means that
// something is switched off. Secrets are the ones from the start, even after
// [Remote.SetSecrets].
func (r *Remote) Config() Config { return r.endpoint.Config() }

// PeerStats returns the counts of every peer, in the order of their addresses.
func (r *Remote) PeerStats() []PeerStats { return r.endpoint.PeerStats() }

// Offer lets nodes of the classes in Access.Spawn start actors of a kind here. Other
// nodes can start nothing else. The actors live below /user/spawned, at most 10 000 at a
// time; clients reach them if Access.Exported has "/user/spawned/*". Offer fails if the
// kind is offered already, or the path /user/spawned is taken.
func (r *Remote) Offer(kind string, construct Constructor, opts ...actor.SpawnOption) error {
	return r.endpoint.Offer(kind, construct, opts...)
}

// Spawn asks the node at addr to start an actor, and returns its ref. Like an ask, it
// waits until ctx ends, or for the system's ask timeout. If it returns an error, the
// actor may have been started nevertheless; set an Owner so that it ends.
func (r *Remote) Spawn(ctx context.Context, addr string, req SpawnRequest) (actor.PID, error) {
	return r.endpoint.Spawn(ctx, addr, req)
}

// SetSecrets replaces Config.Secrets. This node proves itself with the first secret, and
// accepts both from others. Existing connections stay; see [Remote.RotateConnections]. To
// change the secret of a cluster without an interruption, set (old, new) on all nodes,
// then (new, old), then (new). SetSecrets fails if there are more than two secrets, if
// one is the zero value, and if it would switch between demanding a secret and demanding
// none.
func (r *Remote) SetSecrets(secrets ...Secret) error { return r.SetSecretsOf(Member, secrets...) }

// SetSecretsOf is SetSecrets for one class: it replaces Config.Secrets,
// Access.ClientSecrets or Access.ObserverSecrets. Without secrets for a class, no further
// node is let in as a client or an observer by secret.
func (r *Remote) SetSecretsOf(class Class, secrets ...Secret) error {
	return r.endpoint.SetSecretsOf(class, secrets...)
}

// RevalidateCertificates checks the certificates behind all connections again. It ends
// the connections to nodes that would be refused now, because the certificate was
// revoked, has expired, comes from an authority that is no longer trusted, or has no
// allowed name. A connection that this node dialed is replaced instead, as by
// [Remote.RotateConnections], unless the certificate is revoked: the other end may have a
// new one by now. RevalidateCertificates returns how many connections have ended. With
// Config.Keys it is called whenever their files have changed.
func (r *Remote) RevalidateCertificates() int { return r.endpoint.RevalidateCertificates() }

// RotateConnections replaces the connections that this node has dialed by new ones, so
// that changed certificates and secrets apply to them too. The replacements are spread
// evenly over the time over. Nothing is lost: everything sent on a connection has arrived
// before it ends, and new messages wait for the next connection. A large message that is
// partly sent starts over there. RotateConnections returns at once.
func (r *Remote) RotateConnections(over time.Duration) { r.endpoint.RotateConnections(over) }

// Close says goodbye to the other nodes, waits until they have what was sent to them (see
// Config.FlushTimeout), closes all connections and waits for their end. The system
// calls it when it stops. Closing twice is allowed.
func (r *Remote) Close() { r.endpoint.Close() }

// Flush waits until the other nodes have passed the messages sent so far to their receivers, or those
// messages are lost. Flush returns an error if ctx ends first, or if no node takes anything for
// Config.FlushTimeout. During a stop, the budget of the stop limits Flush too. A cluster calls it before
// the node is removed.
func (r *Remote) Flush(ctx context.Context) error { return r.endpoint.Flush(ctx) }
