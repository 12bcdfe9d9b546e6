package remote

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// Remote connects an actor system to other actor systems. Create one with [Start]. All methods are
// safe for concurrent use.
type Remote struct{ endpoint operations }

// operations is the method set of endpoint. [Remote] holds this interface instead of a pointer, so
// that the generic container types inside endpoint are hidden from the packages that use Remote.
type operations interface {
	Addr() string
	Bound() string
	Quarantine(addr string, uid uint64)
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
	linkTo(to actor.Location) access.Link
}

// Addr returns the "host:port" by which other nodes know this one.
func (r *Remote) Addr() string { return r.endpoint.Addr() }

// Bound returns the "host:port" at which this node listens. It differs from Addr behind
// proxies and address translation.
func (r *Remote) Bound() string { return r.endpoint.Bound() }

// Quarantine declares the incarnation uid of the node at addr permanently dead. Its connections are
// closed, the watchers of its actors receive Terminated, and it is refused if it connects again. A
// uid of 0 means the currently known incarnation; if none is known, nothing happens. A new
// incarnation at the same address can connect immediately. Quarantine may return before it has
// taken effect.
func (r *Remote) Quarantine(addr string, uid uint64) { r.endpoint.Quarantine(addr, uid) }

// Stats returns the remoting statistics of this node. It is slow with many peers, so call it every
// few seconds, not for every message.
func (r *Remote) Stats() Stats { return r.endpoint.Stats() }

// Config returns the effective configuration, with the defaults filled in; 0 means that a feature
// is switched off. The secrets are those passed to [Start], even after [Remote.SetSecrets].
func (r *Remote) Config() Config { return r.endpoint.Config() }

// PeerStats returns the statistics for every peer, sorted by address.
func (r *Remote) PeerStats() []PeerStats { return r.endpoint.PeerStats() }

// Offer registers construct under the name kind, so that peers whose class is in Access.Spawn can
// start such actors on this node with [Remote.Spawn]. Peers can only start kinds that are offered.
// The actors are children of /user/spawned, and at most 10 000 run at a time. Clients can reach
// them if Access.Exported includes "/user/spawned/*". Offer fails if kind is already offered, or if
// another actor has the path /user/spawned.
func (r *Remote) Offer(kind string, construct Constructor, opts ...actor.SpawnOption) error {
	return r.endpoint.Offer(kind, construct, opts...)
}

// Spawn asks the node at addr to start an actor, and returns its ref. Like an ask, it waits until
// ctx is done, or for the system's ask timeout. The actor may have started even if Spawn returns an
// error; set req.Owner so that such an actor is eventually stopped.
func (r *Remote) Spawn(ctx context.Context, addr string, req SpawnRequest) (actor.PID, error) {
	return r.endpoint.Spawn(ctx, addr, req)
}

// SetSecrets replaces Config.Secrets. This node authenticates with the first secret, and accepts
// either secret from its peers. Existing connections stay open; see [Remote.RotateConnections]. To
// change a cluster's secret without an interruption, set (old, new) on all nodes, then (new, old),
// then (new).
//
// SetSecrets fails if there are more than two secrets, if one is the zero value, or if the call
// would switch authentication by secret on or off.
func (r *Remote) SetSecrets(secrets ...Secret) error { return r.SetSecretsOf(Member, secrets...) }

// SetSecretsOf is like [Remote.SetSecrets], but replaces the secrets of the given class:
// Config.Secrets, Access.ClientSecrets or Access.ObserverSecrets. If the list for Client or
// Observer is empty, new connections can't obtain that class with a secret.
func (r *Remote) SetSecretsOf(class Class, secrets ...Secret) error {
	return r.endpoint.SetSecretsOf(class, secrets...)
}

// RevalidateCertificates checks the peers' certificates on all open connections again, and returns
// how many connections it has closed.
//
// A connection whose certificate is revoked is closed. A certificate also fails the check if it has
// expired, was issued by an authority that is no longer trusted, or has no allowed name. What
// happens then depends on who dialed:
//
//   - A connection that the peer has dialed is closed.
//   - A connection that this node has dialed is replaced as by [Remote.RotateConnections], because
//     the peer may have a new certificate by now.
//
// If Config.Keys is set, RevalidateCertificates is called automatically whenever its files change.
func (r *Remote) RevalidateCertificates() int { return r.endpoint.RevalidateCertificates() }

// RotateConnections replaces the connections that this node has dialed, so that changed
// certificates and secrets apply to them. It returns immediately, and spreads the replacements
// evenly across the duration over. No message is lost: a connection is closed after everything sent
// on it has arrived, and new messages wait for its replacement. A partly sent large message is sent
// again from its start.
func (r *Remote) RotateConnections(over time.Duration) { r.endpoint.RotateConnections(over) }

// Close notifies the peers that this node is stopping, and waits until they have received the
// messages sent to them (see Config.FlushTimeout). It then closes all connections, and waits until
// they are closed. The actor system calls Close when it stops. It is safe to call Close more than
// once.
func (r *Remote) Close() { r.endpoint.Close() }

// Flush waits until the peers have passed all messages sent so far to their receivers, or those
// messages are lost. It returns an error if ctx is done first, or if no peer reads anything for
// Config.FlushTimeout. During a shutdown, the stop budget also limits the wait. A cluster calls
// Flush before the node is removed.
func (r *Remote) Flush(ctx context.Context) error { return r.endpoint.Flush(ctx) }
