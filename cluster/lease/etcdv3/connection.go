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

// connection is a client of all members, with the number of its references.
type connection struct {
	client     *clientv3.Client
	references int // attempts, and the connector while the connection is current; guarded by connector.mu
}

// connector shares one connection among attempts. It replaces the connection without disturbing the
// attempts that still use it.
type connector struct {
	cfg Config

	mu      sync.Mutex
	current *connection // nil: the next attempt connects
}

// acquire returns the current connection, and whether it is new. The caller must release it.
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

// share returns the current connection with one more reference, or nil.
func (k *connector) share() *connection {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.current != nil {
		k.current.references++
	}
	return k.current
}

// release drops a reference. With retire, later attempts get a new connection.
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

// dial returns a new client, without waiting for etcd. The client gets no user, because it would sign in for each connection,
// and for each of the concurrent requests that meet an expired token.
func (k *connector) dial() (*clientv3.Client, error) {
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = 100*time.Millisecond, time.Second // the default of 2 min outlasts a lease
	cfg := clientv3.Config{
		Endpoints: k.cfg.Endpoints, TLS: k.cfg.TLS, Logger: zap.NewNop(),
		MaxUnaryRetries: 1, // counts the first attempt; the client would repeat a refused token
		DialOptions: []grpc.DialOption{
			grpc.WithChainUnaryInterceptor(recordFailure), grpc.WithNoProxy(),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: k.cfg.Timeout}),
		},
	}
	return clientv3.New(cfg)
}

// lastFailure keeps what gRPC has said about the last failed request of an attempt. When the time is
// up, the client returns only the error of the context, which hides causes such as a refused certificate.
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
