package etcdv3

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/status"
)

// connection is a reference-counted etcd client that is connected to all members of etcd.
type connection struct {
	client *clientv3.Client
	// references counts the requests that use this connection, plus one while it is the connector's
	// current connection. It is guarded by connector.mu.
	references int
}

// connector shares one etcd connection among concurrent requests. It can replace the connection
// without disturbing the requests that still use the old one.
type connector struct {
	cfg Config

	mu      sync.Mutex
	current *connection // connection for new requests; nil if one must be dialled
}

// acquire returns the current connection, and dials one if there is none. fresh reports whether it
// had to dial. The caller must release the connection.
func (k *connector) acquire() (c *connection, fresh bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.current == nil {
		client, err := k.dial()
		if err != nil {
			return nil, false, err
		}
		k.current, fresh = &connection{client: client, references: 1}, true
	}
	k.current.references++
	return k.current, fresh, nil
}

// share returns the current connection and increments its reference count, or returns nil if there
// is none. Unlike acquire, it never dials.
func (k *connector) share() *connection {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.current != nil {
		k.current.references++
	}
	return k.current
}

// release drops a reference to c, and closes c if that was the last reference. If retire is true,
// later requests don't use c.
func (k *connector) release(c *connection, retire bool) {
	k.mu.Lock()
	c.references--
	if retire && k.current == c {
		k.current = nil
		c.references--
	}
	unused := c.references == 0
	k.mu.Unlock()
	if unused {
		_ = c.client.Close() // nothing is in flight
	}
}

func (k *connector) close() {
	if c := k.share(); c != nil {
		k.release(c, true)
	}
}

// dial returns a new client, without waiting for etcd. The client is given no credentials, because
// the store authenticates by itself. The client would authenticate once for each connection, and
// once for each concurrent request that finds the token expired.
func (k *connector) dial() (*clientv3.Client, error) {
	reconnect := backoff.DefaultConfig
	// gRPC's default maximum delay of 2 min is longer than a lease's default TTL.
	reconnect.BaseDelay, reconnect.MaxDelay = 100*time.Millisecond, time.Second
	cfg := clientv3.Config{
		Endpoints: k.cfg.Endpoints, TLS: k.cfg.TLS, Logger: zap.NewNop(),
		MaxUnaryRetries: 1, // one attempt only; a retry would resend a refused token
		DialOptions: []grpc.DialOption{
			grpc.WithChainUnaryInterceptor(recordFailure), grpc.WithNoProxy(),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: k.cfg.Timeout}),
		},
	}
	return clientv3.New(cfg)
}

// lastFailure holds gRPC's error message for the last failed request of an attempt. After a
// timeout, etcd's client returns only the context's error, which hides causes such as a refused
// certificate.
type lastFailure struct{ message atomic.Pointer[string] }

type lastFailureKey struct{}

func (f *lastFailure) in(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastFailureKey{}, f)
}

func (f *lastFailure) explain(err error) error {
	if message := f.message.Load(); message != nil {
		return fmt.Errorf("%w: %s", err, *message)
	}
	return err
}

func recordFailure(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, reply, conn, options...)
	if f, ok := ctx.Value(lastFailureKey{}).(*lastFailure); ok && err != nil {
		if message := status.Convert(err).Message(); message != context.DeadlineExceeded.Error() && message != context.Canceled.Error() {
			f.message.Store(&message)
		}
	}
	return err
}
