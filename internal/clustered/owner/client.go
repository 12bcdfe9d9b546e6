package owner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/await"
)

// Client acquires and releases one lease for an actor. It outlives restarts of the actor, and is
// safe for concurrent use.
type Client struct {
	sys   *actor.System
	lease *lease.Lease

	// intent counts the calls that acquire or release the lease. Each call supersedes the earlier
	// ones, so a request or Hold with an older count is stale.
	intent atomic.Uint64
	mu     sync.Mutex
	// last opens when the most recently queued lease operation has finished. It is nil before the
	// first operation.
	last *actor.Latch
}

// NewClient returns a client that doesn't hold the lease yet.
func NewClient(sys *actor.System, store lease.Store, s lease.Settings) (*Client, error) {
	l, err := lease.New(sys, store, s)
	if err != nil {
		return nil, err
	}
	return &Client{sys: sys, lease: l}, nil
}

// Settings returns the settings of the lease, with the defaults filled in.
func (c *Client) Settings() lease.Settings { return c.lease.Settings }

// Held reports whether the client holds the lease now.
func (c *Client) Held() bool {
	_, held := c.lease.Check()
	return held
}

// Hold is an uninterrupted period in which a client holds its lease. The nil Hold isn't valid.
type Hold struct {
	client *Client
	intent uint64
	token  lease.Token
}

// Valid reports whether the client has held the lease without interruption since h was granted. It
// doesn't block.
func (h *Hold) Valid() bool {
	if h == nil || h.client.intent.Load() != h.intent {
		return false
	}
	token, held := h.client.lease.Check()
	return held && token == h.token
}

// Token returns the fencing token with which the lease was acquired, or 0 if h is nil.
func (h *Hold) Token() lease.Token {
	if h == nil {
		return 0
	}
	return h.token
}

// Request holds the callbacks and the retry interval for [Client.Acquire].
type Request struct {
	// Granted is called once, in the actor's turn, when the lease has been acquired. The Hold is
	// valid at that moment.
	Granted func(*Hold)
	// Failed is called in the actor's turn after each failed attempt to acquire the lease.
	Failed func(error)
	// Lost is called when the lease is lost without a release. It runs on any goroutine and must
	// not block. It may be nil.
	Lost func(error)
	// RetryEvery is the time between attempts; 0 means a single attempt.
	RetryEvery time.Duration
}

// errSuperseded is the result of an attempt that a later call has made unnecessary.
var errSuperseded = errors.New("the lease is no longer wanted")

// Acquire tries to acquire the lease without blocking the actor, and reports the outcome through r.
// It cancels any earlier request, and invalidates any earlier [Hold]. Retries stop at the client's
// next acquisition or release, or when the actor stops or restarts.
func (c *Client) Acquire(ctx *actor.Context, r Request) { c.attempt(ctx, c.intent.Add(1), r) }

func (c *Client) attempt(ctx *actor.Context, intent uint64, r Request) {
	actor.Go(ctx, c.acquisition(intent, r.Lost), func(h *Hold, err error) {
		if c.intent.Load() != intent {
			return
		}
		if err == nil && !h.Valid() {
			err = fmt.Errorf("lease %s: %w before it could be used", c.lease.Name, lease.ErrLost)
		}
		if err == nil {
			r.Granted(h)
			return
		}
		r.Failed(err)
		if r.RetryEvery > 0 {
			actor.Go(ctx, c.pause(r.RetryEvery), func(struct{}, error) { c.attempt(ctx, intent, r) })
		}
	})
}

// pause returns a function for actor.Go that sleeps for d, or until the actor stops.
func (c *Client) pause(d time.Duration) func(context.Context) (struct{}, error) {
	return func(ctx context.Context) (struct{}, error) {
		return struct{}{}, await.Sleep(ctx, c.sys, d)
	}
}

// TryAcquire makes one attempt to acquire the lease, and blocks until the store has answered. lost
// is called if the lease is later lost, like [Request].Lost.
func (c *Client) TryAcquire(ctx context.Context, lost func(error)) (*Hold, error) {
	return c.acquisition(c.intent.Add(1), lost)(ctx)
}

// acquisition queues an attempt to acquire the lease, and returns the function that performs it.
// The caller must run that function, or all later operations block for ever.
func (c *Client) acquisition(intent uint64, lost func(error)) func(context.Context) (*Hold, error) {
	begin, end := c.enqueue()
	return func(ctx context.Context) (*Hold, error) {
		begin()
		defer end.Open()
		if c.intent.Load() != intent {
			return nil, errSuperseded
		}
		token, err := c.lease.Acquire(ctx, lost)
		if err != nil {
			return nil, err
		}
		return &Hold{client: c, intent: intent, token: token}, nil
	}
}

// Release immediately cancels any pending request and invalidates the current [Hold], and releases
// the lease in the background. The callback then receives the result in the actor's turn. If the
// actor stops first, the release continues, but the callback isn't called.
func (c *Client) Release(ctx *actor.Context, then func(error)) {
	release := c.release()
	actor.Go(ctx, func(context.Context) (struct{}, error) { return struct{}{}, release() }, func(_ struct{}, err error) { then(err) })
}

// ReleaseAndWait is like [Client.Release], but blocks until the lease is released or ctx is done.
func (c *Client) ReleaseAndWait(ctx context.Context) error {
	release := c.release()
	var done actor.Latch
	var result error
	c.sys.Executor().Go(func() {
		defer done.Open()
		result = release()
	})
	if err := c.sys.Wait(ctx, &done); err != nil {
		return fmt.Errorf("release lease %s: %w", c.lease.Name, err)
	}
	return result
}

// release queues a release of the lease, and returns the function that performs it. The caller must
// run that function, or all later operations block for ever.
func (c *Client) release() func() error {
	c.intent.Add(1)
	begin, end := c.enqueue()
	return func() error {
		begin()
		defer end.Open()
		return c.lease.Release(context.Background()) // the lease limits each operation on the store
	}
}

// enqueue reserves the next place in the sequence of lease operations. The caller must call begin,
// which waits for the previous operation, and must open end when its own operation has finished.
func (c *Client) enqueue() (begin func(), end *actor.Latch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.last
	c.last = &actor.Latch{}
	return func() {
		if before != nil && !before.IsOpen() {
			c.sys.Executor().Wait(before)
		}
	}, c.last
}

// DowningLease returns the name of the lease that is used for downing: configured, or if that is
// empty, a default derived from the cluster's name.
func DowningLease(configured, cluster string) string {
	if configured != "" {
		return configured
	}
	return cluster + "-downing"
}
