package remote

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/release"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/clustered/remoteaccess"
	"github.com/troupe-go/troupe/internal/messaging/outgoing"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/tlslayer"
	"github.com/troupe-go/troupe/remote/transport"
)

// Start binds cfg.Listen, attaches remoting to sys, and starts to accept connections. It fails if
// cfg is invalid, the address can't be bound, the certificate of Config.Keys isn't valid for the
// advertised host, or sys already has remoting. When sys stops, remoting notifies the peers and
// shuts down.
func Start(sys *actor.System, cfg Config) (*Remote, error) {
	r, err := startEndpoint(sys, cfg)
	if err != nil {
		return nil, err
	}
	outgoing.SetRemotingMax(sys, max(r.Config().LargeMax, r.Config().FrameMax))
	return &Remote{endpoint: r}, nil
}

func startEndpoint(sys *actor.System, cfg Config) (*endpoint, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("start remoting: %w", err)
	}
	if !proto.IsPlain(sys.Name(), proto.SystemNameMax) {
		return nil, fmt.Errorf("start remoting: system %.100q: a name on the wire has at most %d visible ASCII characters", sys.Name(), proto.SystemNameMax)
	}
	if err := codec.Register[SpawnRequest](sys.Registry(), "troupe.remote.SpawnRequest.v1", codec.PermissionSpawn); err != nil {
		return nil, fmt.Errorf("start remoting: %w", err)
	}
	cfg = cfg.withDefaults()
	r := newEndpoint(sys, cfg)
	secure := isSecure(r.transport)
	if !secure && len(cfg.Secrets) > 0 {
		var err error
		r.encryption, err = tlslayer.NewConfig()
		if err != nil {
			return nil, fmt.Errorf("start remoting: %w", err)
		}
	}
	listener, err := r.transport.Listen(cfg.Listen, r.accept)
	if err != nil {
		return nil, fmt.Errorf("start remoting at %s: %w", cfg.Listen, err)
	}
	addr, err := cfg.advertised(listener.Addr())
	if err == nil {
		err = cfg.checkExposed(listener.Addr(), secure)
	}
	releaseKeys := func() {}
	if err == nil && cfg.Keys != nil {
		releaseKeys, err = cfg.Keys.RequireAddr(addr)
	}
	if trust, admits := cfg.memberCertificates(); err == nil && admits {
		err = component.AddMemberPort(sys, trust)
	}
	if err == nil {
		r.self = proto.Identity{System: sys.Name(), Addr: addr, UID: sys.UID(), Cluster: cfg.Cluster, Fingerprint: sys.Registry().Fingerprint(), FrameMax: cfg.FrameMax, Capabilities: cfg.capabilities(), Release: release.Current()}
		err = access.Port.Attach(sys, addr, r.linkTo)
	}
	if err != nil {
		releaseKeys()
		listener.Close()
		r.abandon()
		return nil, fmt.Errorf("start remoting: %w", err)
	}
	r.listener = listener
	_, _ = actor.Extension(sys, func(*actor.System) (lifeline.Keeper, error) { return r.lifelines, nil }) // the function can't fail
	_, _ = actor.Extension(sys, func(*actor.System) (transit.ControlReceipts, error) { return r.controlReceipts, nil })
	_, _ = actor.Extension(sys, func(*actor.System) (component.TypesAnnouncer, error) { return r.announceTypes, nil })
	_, _ = actor.Extension(sys, func(*actor.System) (remoteaccess.Handle, error) { return r, nil })
	r.closed.Notify(releaseKeys)
	r.plaintext = cfg.Plaintext && !secure && isExposed(listener.Addr())
	r.logStart(secure)
	r.open()
	if cfg.Keys != nil {
		k := &keyReloader{watch: cfg.Keys.Watch()}
		r.after(cfg.KeysEvery, func() { r.pollKeys(k) })
	}
	r.watchMemory()
	if every := cfg.RotateEvery; every > 0 && (secure || len(cfg.Secrets) > 0) {
		r.rotateEvery(every, sys.Rand("remote/rotate"))
	}
	sys.Stopped().Notify(func() {
		r.beginClose()
		sys.Executor().Go(r.Close) // keeps the executor running until the peers are notified
	})
	return r, nil
}

// memberCertificates returns the certificates that the node accepts. admits is true if any of them
// makes its holder a member, because the node neither demands a secret nor gives some names a lower
// class.
func (c Config) memberCertificates() (trust component.Trust, admits bool) {
	tcp, ok := c.Transport.(*transport.TCP)
	demotes := slices.ContainsFunc(c.Access.Certificates, func(named CertificateClass) bool { return named.Class != Member })
	if !ok || tcp == nil || tcp.TLS == nil || len(c.Secrets) > 0 || c.Access.Default != Member || demotes {
		return trust, false
	}
	return component.Trust{Authorities: tcp.TLS.Authorities, Allow: tcp.TLS.Allow}, true
}

func (r *endpoint) logStart(secure bool) {
	r.log().Info().Str("addr", r.self.Addr).Str("bound", r.listener.Addr()).Uint64("uid", r.self.UID).
		Msg("remoting started" + protection(secure, len(r.cfg.Secrets) > 0, r.cfg.Plaintext))
	if r.plaintext {
		r.log().Warn().Str("addr", r.self.Addr).Msg("traffic with nodes that have also chosen plaintext is not encrypted: " +
			"anybody on the way can read and change it; remove the setting, unless a service mesh encrypts")
	}
}

// protection returns the end of the startup log message, which describes the authentication and
// encryption in use.
func protection(secure, secret, plaintext bool) string {
	switch {
	case secure && secret:
		return " with TLS and a shared secret"
	case secure:
		return " with TLS"
	case secret && plaintext:
		return " with a shared secret and the setting plaintext"
	case secret:
		return " with a shared secret, which also encrypts"
	}
	return "; connections are not authenticated and traffic is not encrypted, so don't expose this port to other machines"
}

func newEndpoint(sys *actor.System, cfg Config) *endpoint {
	n := newNode(sys, cfg)
	r := &endpoint{node: n, peers: &peers{node: n, kept: map[string]*peer{}}}
	r.acceptor = &acceptor{node: n, others: r.peers, ended: r.finishSoon, conns: map[uint64]*inbound{}, gate: newGate(cfg.AcceptRate)}
	r.lifelines = &lifelines{node: n, peers: r.peers}
	r.large.free = cfg.largeCapacity()
	r.peers.owner = r
	return r
}
