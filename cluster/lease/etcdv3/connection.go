package etcdv3

import (
	"context"
	"fmt"
	"os"
	"strings"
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
	cfg     Config
	dialing chan struct{} // a lock whose wait can be cancelled

	mu      sync.Mutex
	current *connection // nil: the next attempt connects
}

func newConnector(cfg Config) *connector {
	return &connector{cfg: cfg, dialing: make(chan struct{}, 1)}
}

// acquire returns the current connection, and whether it is new. The caller must release it.
func (k *connector) acquire(ctx context.Context) (c *connection, fresh bool, err error) {
	if c = k.share(); c != nil {
		return c, false, nil
	}
	select {
	case k.dialing <- struct{}{}:
		defer func() { <-k.dialing }()
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	if c = k.share(); c != nil {
		return c, true, nil
	}
	client, err := k.dial(ctx)
	if err != nil {
		return nil, false, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.current = &connection{client: client, references: 2}
	return k.current, true, nil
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

// dial returns a new client. It waits for etcd only if it has to sign in.
func (k *connector) dial(ctx context.Context) (*clientv3.Client, error) {
	// The client outlives ctx, but its sign-in must not.
	life, abort := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, abort)
	defer stop()
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = 100*time.Millisecond, time.Second // the default of 2 min outlasts a lease
	cfg := clientv3.Config{
		Context: life, Endpoints: k.cfg.Endpoints, TLS: k.cfg.TLS, Username: k.cfg.User, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{
			grpc.WithChainUnaryInterceptor(recordFailure), grpc.WithNoProxy(),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: k.cfg.Timeout}),
		},
	}
	if k.cfg.User == "" {
		return clientv3.New(cfg)
	}
	text, err := os.ReadFile(k.cfg.PasswordFile)
	if err != nil {
		return nil, err
	}
	if cfg.Password = strings.TrimSpace(string(text)); cfg.Password == "" {
		return nil, fmt.Errorf("%s is empty", k.cfg.PasswordFile)
	}
	client, err := clientv3.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("sign in as %s: %w", k.cfg.User, err)
	}
	return client, nil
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
