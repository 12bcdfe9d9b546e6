package remote

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

const secretDemanded = "demands a shared secret: set Config.Secrets"

// introduction is the dialer's half of a handshake: it proves who this node is, and checks who answers.
type introduction struct {
	self    *proto.Identity
	addr    string
	secret  Secret         // proves this node; zero: no proof
	hello   []byte         // the body that was sent
	session *proto.Session // after the challenge; touched by Data only
}

// acceptorRefusal ends a connection that the acceptor has refused, or whose acceptor doesn't fit.
type acceptorRefusal struct{ why proto.Refusal }

func (r *acceptorRefusal) Error() string { return r.why.Text }

// introduce completes a hello with what this node says about itself, and returns the first bytes of the connection.
func introduce(n *node, secret Secret, h proto.Hello) (introduction, []byte) {
	can := n.self.Can
	h.Version, h.Oldest, h.From, h.Features, h.LargeMax = can.Version, proto.OldestVersion, n.self, can.Features, can.LargeMax
	if !secret.IsZero() {
		h.Features |= proto.FeatureSecret
		h.Nonce = newNonce()
	}
	first := proto.AppendHello(nil, h)
	return introduction{self: &n.self, addr: h.To, secret: secret, hello: first[len(proto.Magic)+proto.HeaderSize+1:]}, first
}

// next takes the next frame of the acceptor. It returns the acceptor's identity once this node is let in, or else the
// proof to answer with.
func (g *introduction) next(conn transport.Conn, kind proto.Kind, body []byte) (who *proto.Identity, proof []byte, err error) {
	switch kind {
	case proto.KindRefusal:
		err = g.handshakeRefused(body)
	case proto.KindChallenge:
		proof, err = g.challenged(conn, body)
	case proto.KindWelcome:
		who, err = g.welcomed(body)
	default:
		err = fmt.Errorf("%w: kind %d instead of an answer to the handshake", proto.ErrMalformed, kind)
	}
	return who, proof, err
}

func (g *introduction) welcomed(body []byte) (*proto.Identity, error) {
	if !g.secret.IsZero() {
		var ok bool
		if body, ok = g.proven(proto.KindWelcome, body); !ok {
			return nil, otherSecret("does not prove that it knows the shared secret: give both nodes the same secret")
		}
	}
	w, err := proto.ReadWelcome(body, g.self.Can.Version)
	if _, ok := errors.AsType[*proto.VersionError](err); ok {
		return nil, preRelease()
	}
	if err != nil {
		return nil, err
	}
	if no, ok := proto.CheckWelcome(*g.self, g.addr, w); !ok {
		return nil, &acceptorRefusal{no}
	}
	w.From.Can = g.self.Can.Common(w.Capabilities())
	return &w.From, nil
}

// challenged answers a challenge with a proof, once.
func (g *introduction) challenged(conn transport.Conn, body []byte) ([]byte, error) {
	if g.secret.IsZero() {
		return nil, otherSecret(secretDemanded)
	}
	if g.session != nil {
		return nil, fmt.Errorf("%w: a second challenge", proto.ErrMalformed)
	}
	if _, err := proto.ReadChallenge(body, g.self.Can.Version); err != nil {
		return nil, err
	}
	g.session = proto.NewSession(g.secret.material(), proto.NewTranscript(g.hello, body, channelBinding(conn)))
	return proto.AppendProof(nil, g.session.DialerProof()), nil
}

// proven checks the acceptor's proof, and cuts it off its answer.
func (g *introduction) proven(kind proto.Kind, answer []byte) ([]byte, bool) {
	if g.session == nil {
		return nil, false
	}
	return g.session.Open(kind, answer)
}

// otherSecret refuses a node that, as far as this one can tell, doesn't share the secret.
func otherSecret(why string) error {
	return &acceptorRefusal{proto.Refusal{Code: proto.RefusedSecret, Text: why}}
}

// preRelease refuses a build from before release 0.2.
func preRelease() error { return &acceptorRefusal{proto.Refusal{Code: proto.RefusedVersion}} }

// handshakeRefused reads a refusal in place of a welcome. If nodes share a secret, only a node
// that knows it can declare this one dead.
func (g *introduction) handshakeRefused(body []byte) error {
	if g.secret.IsZero() {
		return g.refused(body)
	}
	if proved, ok := g.proven(proto.KindRefusal, body); ok {
		return g.refused(proved)
	}
	r, err := proto.ReadRefusal(body)
	if err != nil {
		return err
	}
	if r.Code == proto.RefusedSecret && g.session == nil {
		return preRelease() // it hasn't read the hello's offer of a proof; every release answers with a challenge
	}
	if r.Code == proto.RefusedGone || r.Code == proto.RefusedStale {
		return fmt.Errorf("%w: a verdict without proof of the shared secret", proto.ErrMalformed)
	}
	return g.refused(body)
}

// refused reads a refusal, and returns it as an [acceptorRefusal].
func (g *introduction) refused(body []byte) error {
	r, err := proto.ReadRefusal(body)
	if err != nil {
		return err
	}
	r.Text, r.Theirs = wire.Printable(r.Text), wire.Printable(r.Theirs)
	switch {
	case r.Code == proto.RefusedSecret && g.secret.IsZero():
		r.Text = secretDemanded
	case r.Code == proto.RefusedSecret:
		r.Text = "does not accept the shared secret of this node: give both nodes the same secret"
	}
	return &acceptorRefusal{r}
}
