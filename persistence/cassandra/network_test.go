package cassandra_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence/cassandra"
)

// marker is a payload by which the network recognises a request.
const marker = "<<the network holds this request>>"

// network connects one store to the server through a relay for each connection. It can hold a request back, and can be cut.
type network struct {
	toHold atomic.Int32 // how many further requests with the marker are held
	held   chan *heldRequest

	mu      sync.Mutex
	isCut   bool
	conns   []net.Conn
	relayed sync.WaitGroup
}

// heldRequest is a request that hasn't reached the server. The store never gets its answer.
type heldRequest struct {
	bytes          []byte
	client, server net.Conn
	answered       chan struct{}
}

// deliver sends the request, and waits until the server has answered.
func (r *heldRequest) deliver() {
	_, _ = r.server.Write(r.bytes) // after an error, the connection has ended and so does the wait
	<-r.answered
}

// disconnect ends the store's connection, but not the server's.
func (r *heldRequest) disconnect() { _ = r.client.Close() }

// openOnNetwork opens a store whose connections pass through a network.
func (j journal) openOnNetwork() (*cassandra.Store, *network) {
	n := &network{held: make(chan *heldRequest, 16)}
	j.t.Cleanup(func() {
		n.cut(true)
		n.relayed.Wait()
	})
	return j.open(cassandra.Config{Cluster: func(c *gocql.ClusterConfig) { c.Dialer = n }}), n
}

// cut closes all connections and refuses new connections, or permits them again.
func (n *network) cut(isCut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isCut = isCut
	for _, conn := range n.conns {
		_ = conn.Close() // it may be closed already
	}
	n.conns = nil
}

// pipeEnd is the store's end of a relay. The driver takes the server's address from the connection.
type pipeEnd struct {
	net.Conn
	remote net.Addr
}

func (p pipeEnd) RemoteAddr() net.Addr { return p.remote }

func (n *network) DialContext(ctx context.Context, kind, address string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isCut {
		return nil, net.ErrClosed
	}
	server, err := new(net.Dialer).DialContext(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	store, client := net.Pipe()
	n.conns = append(n.conns, client, server)
	r, holding := &heldRequest{client: client, server: server, answered: make(chan struct{})}, &atomic.Bool{}
	n.relayed.Go(func() { n.relayRequests(r, holding) })
	n.relayed.Go(func() { relayAnswers(r, holding) })
	return pipeEnd{store, server.RemoteAddr()}, nil
}

func (n *network) relayRequests(r *heldRequest, holding *atomic.Bool) {
	for buffer := make([]byte, 64<<10); ; {
		length, err := r.client.Read(buffer)
		request := buffer[:length]
		if bytes.Contains(request, []byte(marker)) && n.toHold.Add(-1) >= 0 {
			r.bytes = bytes.Clone(request)
			holding.Store(true)
			n.held <- r
			_, _ = io.Copy(io.Discard, r.client) // ends with the connection
			return
		}
		if err == nil {
			_, err = r.server.Write(request)
		}
		if err != nil {
			_ = r.server.Close()
			return
		}
	}
}

// relayAnswers ends at the answer to a held request.
func relayAnswers(r *heldRequest, holding *atomic.Bool) {
	defer close(r.answered)
	for buffer := make([]byte, 64<<10); ; {
		length, err := r.server.Read(buffer)
		if err != nil || holding.Load() && bytes.Contains(buffer[:length], []byte("[applied]")) {
			return
		}
		_, _ = r.client.Write(buffer[:length]) // the store may have lost the connection
	}
}
