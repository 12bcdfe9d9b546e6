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
	"github.com/troupe-go/troupe/internal/local/await"
)

// Client acquires and releases one lease for an actor. It outlives restarts of the actor, and is
// safe for concurrent use.
type Client struct {
	sys   *actor.System
	lease *lease.Lease

	// intent counts the calls that acquire or release. Only the latest call is still wanted.
	intent atomic.Uint64
	mu     sync.Mutex
	last   *actor.Latch // opens when the latest operation has ended; nil before the first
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

// Valid reports whether the period lasts. It doesn't block.
func (h *Hold) Valid() bool {
	if h == nil || h.client.intent.Load() != h.intent {
		return false
	}
	token, held := h.client.lease.Check()
	return held && token == h.token
}

// Token returns the fencing token of the period, or 0 for the nil Hold.
func (h *Hold) Token() lease.Token {
	if h == nil {
		return 0
	}
	return h.token
}

// Request says how [Client.Acquire] reports to its actor.
type Request struct {
	// Granted runs on the actor's turn, once, with a hold that is valid.
	Granted func(*Hold)
	// Failed runs on the actor's turn after each attempt that has failed.
	Failed func(error)
	// Lost is called when the lease is lost without a release. It runs on any goroutine and must
	// not block. It may be nil.
	Lost func(error)
	// RetryEvery is the time between attempts; 0 means a single attempt.
	RetryEvery time.Duration
}

// errSuperseded is the result of an attempt that a later call has made unnecessary.
var errSuperseded = errors.New("the lease is no longer wanted")

// Acquire tries to get the lease, without blocking the actor. It ends the client's earlier request
// and hold. The attempts end with the next call of the client, or when the actor stops or restarts.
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

// pause returns work that waits for d, or until its actor has stopped.
func (c *Client) pause(d time.Duration) func(context.Context) (struct{}, error) {
	return func(ctx context.Context) (struct{}, error) {
		return struct{}{}, await.Sleep(ctx, c.sys, d)
	}
}

// TryAcquire makes one attempt to get the lease, and blocks until the store has answered. For
// lost, see [Request].
func (c *Client) TryAcquire(ctx context.Context, lost func(error)) (*Hold, error) {
	return c.acquisition(c.intent.Add(1), lost)(ctx)
}

// acquisition queues an attempt, and returns the work that makes it. The work must be run.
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

// Release ends the client's request and hold at once, and gives the lease back without blocking
// the actor. The release goes on if the actor stops; otherwise then runs on the actor's turn.
func (c *Client) Release(ctx *actor.Context, then func(error)) {
	release := c.release()
	actor.Go(ctx, func(context.Context) (struct{}, error) { return struct{}{}, release() }, func(_ struct{}, err error) { then(err) })
}

// ReleaseAndWait is [Client.Release] for a caller that may block until ctx ends.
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

// release queues a release, and returns the work that makes it. The work must be run.
func (c *Client) release() func() error {
	c.intent.Add(1)
	begin, end := c.enqueue()
	return func() error {
		begin()
		defer end.Open()
		return c.lease.Release(context.Background()) // the lease limits each operation on the store
	}
}

// enqueue reserves the next place in the order of operations. begin waits for the operation
// before; the caller opens end when its own has ended.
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

// DowningLease returns the name of a cluster's downing lease. configured may be empty.
func DowningLease(configured, cluster string) string {
	if configured != "" {
		return configured
	}
	return cluster + "-downing"
}
