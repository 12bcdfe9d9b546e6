package remote

import (
	"errors"
	"io"
	"sync"

	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// lifelineConn is the dialing end of one lifeline connection. It sends nothing after the handshake:
// if the peer exited with unread bytes in its socket, the connection would be reset, and a reset
// isn't proof of death.
type lifelineConn struct {
	node   *node
	to     lifeline.Peer
	report func(*lifelineConn, assoc.LifelineInput)

	mu      sync.Mutex
	conn    transport.Conn
	cancel  func()
	dropped bool
	greet   []byte // handshake frame that waits to be written

	// introduction is the state of the handshake. Once the connection has started, only Data uses
	// this field and those below it.
	introduction
	frames      proto.Splitter
	route       proto.Route
	welcomed    bool
	established bool
}

func newLifelineConn(n *node, to lifeline.Peer, secret Secret, report func(*lifelineConn, assoc.LifelineInput)) *lifelineConn {
	c := &lifelineConn{node: n, to: to, report: report, frames: proto.Splitter{Max: proto.SmallFrameMax}}
	c.introduction, c.greet = introduce(n, secret, proto.Hello{Lane: proto.LaneProbe, To: to.Addr, Lifeline: to.UID})
	return c
}

// dial starts to connect. The caller has already counted the connection in node.alive.
func (c *lifelineConn) dial() {
	cancel := transport.DialLifeline(c.node.transport, c.to.Addr, c.dialed)
	c.mu.Lock()
	c.cancel = cancel
	dropped := c.dropped
	c.mu.Unlock()
	if dropped {
		cancel()
	}
}

func (c *lifelineConn) dialed(conn transport.Conn, err error) {
	if err == nil {
		err = c.node.admitConn(conn)
	}
	if err != nil {
		c.Closed(err)
		return
	}
	c.route.Dialer, c.route.Acceptor = makeLifeline(conn)
	c.mu.Lock()
	c.conn = conn
	dropped := c.dropped
	c.mu.Unlock()
	c.node.startConn(conn, c, &c.layer)
	if dropped {
		conn.Close()
		return
	}
	conn.Flush()
}

// drop closes the connection, or cancels the dial if it is still in progress.
func (c *lifelineConn) drop() {
	c.mu.Lock()
	c.dropped = true
	conn, cancel := c.conn, c.cancel
	c.mu.Unlock()
	if conn != nil {
		conn.Close()
	} else if cancel != nil {
		cancel()
	}
}

// hasInvalidCertificate reports whether a new handshake would refuse the certificate that the peer
// has presented on this connection.
func (c *lifelineConn) hasInvalidCertificate() bool {
	c.mu.Lock()
	conn := c.conn
	c.mu.Unlock()
	return conn != nil && revalidate(conn) != nil
}

func (c *lifelineConn) Outgoing() [][]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	greet := c.greet
	c.greet = nil
	if greet == nil {
		return nil
	}
	return [][]byte{greet}
}

func (c *lifelineConn) Data(b []byte) {
	err := c.frames.Feed(b, c.frame)
	no, refused := errors.AsType[*acceptorRefusal](err)
	switch {
	case refused && no.why.Code == proto.RefusedLifeline && no.why.UID == c.to.UID:
		c.report(c, assoc.LifelineDeclined{})
	// Any byte after the handshake invalidates the lifeline.
	case err != nil, c.established && c.frames.Incomplete() != 0:
		c.report(c, assoc.LifelineVoid{})
	}
}

func (c *lifelineConn) frame(b []byte) error {
	kind, body := proto.Kind(b[0]), b[1:]
	if !c.welcomed {
		return c.answer(kind, body)
	}
	if c.established || kind != proto.KindLifeline {
		return errNoMore // any further frame means that the peer is closing the lifeline
	}
	theirs, err := proto.ReadLifeline(body)
	if err != nil {
		return err
	}
	c.established = true
	c.report(c, assoc.LifelineOpened{Own: c.route, Theirs: theirs})
	return nil
}

func (c *lifelineConn) answer(kind proto.Kind, body []byte) error {
	who, err := c.next(c.conn, &c.frames, kind, body, c.sendProof)
	switch {
	case who == nil:
		return err
	case who.UID != c.to.UID:
		return errNoMore
	default:
		c.welcomed = true
	}
	return nil
}

func (c *lifelineConn) sendProof(frame []byte) {
	c.mu.Lock()
	c.greet = frame
	c.mu.Unlock()
	c.conn.Flush()
}

func (c *lifelineConn) Closed(err error) {
	c.report(c, assoc.LifelineClosed{Orderly: errors.Is(err, io.EOF)})
	c.node.alive.end()
}
