package remote

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/release"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// greeting is the accepting node's side of a handshake. It validates the dialer's hello frame, and
// authenticates the dialer.
type greeting struct {
	node *node
	conn transport.Conn

	// asked holds the state of the handshake while this node waits for the dialer to prove that it
	// knows a shared secret. Otherwise it is nil.
	asked   *unproved
	session atomic.Pointer[proto.Session] // set once the dialer has proved that it knows a secret
	class   Class                         // access class of the secret that the dialer has used
}

// unproved holds the hello frame and the handshake transcript of a dialer that has yet to prove
// that it knows a secret.
type unproved struct {
	hello proto.Hello
	said  proto.Transcript
}

// dialerRefusal is the error with which this node refuses the handshake of a dialer.
type dialerRefusal struct {
	who proto.Identity
	why proto.Refusal
	// note, if set, is logged instead of the refusal's text, which is worded for the dialer.
	note string
}

func (t *dialerRefusal) Error() string { return t.why.Text }

// next handles the dialer's next handshake frame. It returns the dialer's hello once all checks
// have passed, or a challenge frame to send if the dialer must first prove that it knows a secret.
// If the error is a [dialerRefusal], the caller sends the refusal to the dialer.
func (g *greeting) next(kind proto.Kind, body []byte) (hello *proto.Hello, challenge []byte, err error) {
	if g.asked != nil {
		hello, err = g.proof(kind, body)
		return hello, nil, err
	}
	if kind != proto.KindHello {
		return nil, nil, fmt.Errorf("%w: kind %d instead of a hello", proto.ErrMalformed, kind)
	}
	h, err := proto.ReadHello(body)
	if other, ok := errors.AsType[*proto.VersionError](err); ok {
		return nil, nil, g.otherVersion(other.Addr, other.Theirs)
	}
	if err != nil {
		return nil, nil, err
	}
	no, ok := proto.CheckHello(g.node.self, h)
	if no.Code == proto.RefusedVersion {
		return nil, nil, g.otherVersion(h.From.Addr, h.Speaks())
	}
	if ok {
		no, ok = g.checkCertificate(h)
	}
	if !ok {
		return nil, nil, &dialerRefusal{who: h.From, why: no}
	}
	h.From.Capabilities = g.node.self.Capabilities.Common(h.Capabilities())
	if len(g.node.currentSecrets()) == 0 {
		return &h, nil, nil
	}
	if h.Features&proto.FeatureSecret == 0 {
		return nil, nil, &dialerRefusal{who: h.From, why: proto.Refusal{Code: proto.RefusedSecret, Text: "this node demands a shared secret; set Config.Secrets on the connecting node"}}
	}
	c := proto.AppendChallenge(nil, proto.Challenge{Version: h.From.Capabilities.Version, Nonce: newNonce()})
	g.asked = &unproved{hello: h, said: proto.NewTranscript(body, c[proto.HeaderSize+1:], channelBinding(g.conn))}
	return nil, c, nil
}

// otherVersion returns the refusal for a dialer at addr whose protocol versions, theirs, don't
// include any that this node supports.
func (g *greeting) otherVersion(addr string, theirs release.Protocol) *dialerRefusal {
	self := g.node.self
	return &dialerRefusal{who: proto.Identity{Addr: addr}, why: proto.RefuseVersion(self, theirs), note: "that node " + proto.Mismatch(self, theirs)}
}

// proof verifies the dialer's answer to the authentication challenge, and returns the dialer's
// hello if the answer is correct. The dialer has only one attempt per connection.
func (g *greeting) proof(kind proto.Kind, body []byte) (*proto.Hello, error) {
	if kind != proto.KindProof {
		return nil, fmt.Errorf("%w: kind %d instead of a proof", proto.ErrMalformed, kind)
	}
	a := g.asked
	g.asked = nil
	s, class := g.node.secrets.Load().prove(a.said, body)
	if s == nil {
		return nil, &dialerRefusal{who: a.hello.From, why: proto.Refusal{Code: proto.RefusedSecret, Text: "the proof of the shared secret is wrong; give both nodes the same secret"}}
	}
	g.session.Store(s)
	g.class = class
	return &a.hello, nil
}

// checkCertificate returns a refusal and false if the dialer's certificate isn't valid for the
// address that it claims in h. Unencrypted connections always pass.
func (g *greeting) checkCertificate(h proto.Hello) (proto.Refusal, bool) {
	if s, ok := asSecure(g.conn); ok {
		if err := s.VerifyAddr(h.From.Addr); err != nil {
			return proto.Refusal{Code: proto.RefusedName, UID: g.node.self.UID, Text: wire.Printable(err.Error())}, false
		}
	}
	return proto.Refusal{}, true
}

func (g *greeting) classOf() Class {
	return g.node.cfg.Access.classOf(certificateOf(g.conn), g.session.Load() != nil, g.class)
}
