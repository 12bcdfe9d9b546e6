package postgres

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/notify"
)

// hints tells the stores of other processes about commits, and listens to theirs, so that
// readers don't have to wait for their next poll. Hints may get lost: proxies that pool
// transactions don't pass them on, and nothing is repeated after an error.
type hints struct {
	cfg       Config
	pool      *connPool
	preempted *notify.List // called when a pool needs the listener's connection
	sender    string       // sent along, because the server also returns the store's own hints
	received  notify.List  // called for the hints of others

	listening atomic.Bool

	due    chan struct{} // a commit hasn't been announced yet
	once   sync.Once
	wanted chan struct{} // closed by the first reader that wants hints

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

const (
	// announceEvery limits how often commits are announced. A transaction with a NOTIFY
	// holds a lock that exists once per server until it has committed. So the transactions
	// that write events have none, and all writers of a store share one of its own.
	announceEvery = 20 * time.Millisecond
	// maxSilence is how long nothing may be heard before the connection is checked.
	maxSilence = 30 * time.Second
	// announceSQL doesn't wait for the disk, because the hint isn't stored.
	announceSQL = "SELECT set_config('synchronous_commit', 'off', true), pg_notify($1, $2)"
)

// listenRetry is the pause before a broken connection is replaced.
var listenRetry = actor.Backoff{Min: time.Second, Max: time.Minute}

func startHints(cfg Config, pool *connPool, preempted *notify.List) *hints {
	h := &hints{cfg: cfg, pool: pool, preempted: preempted, sender: rand.Text(), due: make(chan struct{}, 1), wanted: make(chan struct{})}
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.running.Go(h.announce)
	h.running.Go(h.listen)
	return h
}

func (h *hints) close() {
	h.stop()
	h.running.Wait()
}

// committed has a commit announced. It never blocks.
func (h *hints) committed() {
	select {
	case h.due <- struct{}{}:
	default:
	}
}

// announce announces commits. The channel has the name of the schema, so that journals in
// one database don't wake each other's readers.
func (h *hints) announce() {
	for {
		select {
		case <-h.due:
		case <-h.ctx.Done():
			return
		}
		ctx, cancel := context.WithTimeout(h.ctx, h.cfg.timeout())
		_, _ = h.pool.Exec(ctx, announceSQL, h.cfg.schema(), h.sender) // readers poll as well
		cancel()
		sleep(h.ctx, announceEvery)
	}
}

// startListening makes the store listen. Stores without readers need no connection for that.
func (h *hints) startListening() {
	if h.cfg.shares().listener > 0 { // otherwise readers poll
		h.once.Do(func() { close(h.wanted) })
	}
}

func (h *hints) listen() {
	select {
	case <-h.wanted:
	case <-h.ctx.Done():
		return
	}
	for failures := 0; h.ctx.Err() == nil; failures++ {
		connected, pooled := h.receive()
		if pooled && h.cfg.letsSleep() {
			return
		}
		if connected {
			failures = 0
		}
		sleep(h.ctx, listenRetry.Delay(failures, nil))
	}
}

// receive listens on a connection of its own until that breaks. It reports whether it has listened, and whether
// a pooler has prevented that.
func (h *hints) receive() (connected, pooled bool) {
	conn, err := connectLike(h.ctx, h.pool.uncapped, func(cfg *pgx.ConnConfig) { cfg.OnNotification = nil }) // keep them for WaitForNotification
	if err != nil {
		return false, false
	}
	defer closeLike(h.ctx, h.pool.uncapped, conn)
	if sessionOf(conn).pooled { // LISTEN would stay on one of the pooler's connections, and its other clients would get the hints
		return false, true
	}
	if _, err := conn.Exec(h.ctx, "LISTEN "+identifier(h.cfg.schema())); err != nil {
		return false, false
	}
	listening, disconnect := context.WithCancel(h.ctx)
	defer disconnect()
	unsubscribe := h.preempted.Add(disconnect)
	defer unsubscribe()
	h.listening.Store(true)
	defer h.listening.Store(false)
	for {
		ctx, cancel := context.WithTimeout(listening, maxSilence)
		hint, err := conn.WaitForNotification(ctx)
		cancel()
		switch {
		case err == nil && hint.Payload != h.sender:
			h.received.Tell()
		case err == nil:
		case listening.Err() != nil || !pgconn.Timeout(err) || h.check(conn) != nil || demoted(conn):
			return true, false
		}
	}
}

// check returns an error if the server doesn't answer.
func (h *hints) check(conn *pgx.Conn) error {
	if h.cfg.letsSleep() { // TCP keepalives find a server that is gone
		return nil
	}
	ctx, cancel := context.WithTimeout(h.ctx, h.cfg.timeout())
	defer cancel()
	return conn.Ping(ctx)
}
