package mistakes

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

type Tick struct{}

func delayed(d time.Duration, f func()) { time.AfterFunc(d, func() { f() }) }
func inBackground(f func())             { delayed(0, f) }
func now3(f func())                     { f(); f(); f() }

func inParallel(all ...func()) {
	var wg sync.WaitGroup
	for _, f := range all {
		wg.Go(f)
	}
	wg.Wait()
}

func notify(ctx *actor.Context)          { notifyParent(ctx) }
func notifyParent(ctx *actor.Context)    { ctx.Tell(ctx.Parent(), Tick{}) }
func notifier(ctx *actor.Context) func() { return func() { notify(ctx) } } // want contextescape "another goroutine"
func untilEnd(ctx *actor.Context)        { awaitEnd(ctx); ctx.Self().Tell(Tick{}) }
func awaitEnd(ctx *actor.Context)        { <-ctx.Done() }

type session struct{ ctx *actor.Context }

func newSession(ctx *actor.Context) *session { return &session{ctx: ctx} }
func (s *session) greet()                    { s.ctx.Reply("hello") }

type watcher struct{ ctx *actor.Context }

func (w watcher) log()  { w.ctx.Log().Print("watching") }
func (w watcher) wait() { <-w.ctx.Done() }

func contextsOnGoroutines(ctx *actor.Context) {
	inBackground(func() { notify(ctx) }) // want contextescape "another goroutine"
	inBackground(notifier(ctx))
	go newSession(ctx).greet() // want contextescape "another goroutine"
	s := &session{}
	s.ctx = ctx // want contextescape "another goroutine"
	go func() { s.greet() }()
	go func(c *actor.Context) { c.Reply("late") }(ctx) // want contextescape "another goroutine"

	now3(func() { notify(ctx) })
	go untilEnd(ctx)
	go func() { untilEnd(ctx) }()
	go func(c *actor.Context) { <-c.Done() }(ctx)
	go func() {
		var lifetime context.Context = ctx
		<-lifetime.Done()
	}()
	w := watcher{ctx}
	w.log()
	go w.wait()
}

// refreshing stores the context of each turn before it uses it.
type refreshing struct {
	ctx, first, lifetime *actor.Context
}

func (r *refreshing) PreStart(ctx *actor.Context) error {
	r.first = ctx // want contextescape "kept in r.first"
	r.lifetime = ctx
	go func() { <-r.lifetime.Done() }()
	return nil
}

func (r *refreshing) Receive(ctx *actor.Context, _ Tick) {
	r.ctx = ctx
	defer func() { r.ctx = nil }()
	r.report()
}

func (r *refreshing) report() {
	r.ctx.Tell(r.ctx.Parent(), "now")
	r.first.Tell(r.first.Parent(), "then")
}

type crawler struct {
	pages   map[string]string
	visits  int
	depth   int
	client  *int
	mu      sync.Mutex
	errors  int
	running atomic.Int32
}

func (c *crawler) store(url string)                     { c.pages[url] = "" }
func (c *crawler) count(context.Context) (int, error)   { c.visits++; return 0, nil }
func (c *crawler) measure(context.Context) (int, error) { return c.depth, nil }

func (c *crawler) failed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.errors++
}

func (c *crawler) Receive(ctx *actor.Context, url string) {
	go c.store(url)                             // want sharedstate "the call of c.store changes the actor on another goroutine"
	actor.Go(ctx, c.count, func(int, error) {}) // want sharedstate "the call of c.count"
	inBackground(func() { c.visits = 0 })       // want sharedstate "the assignment to c.visits"
	pages := c.pages
	go func() { delete(pages, url) }() // want sharedstate "the call of delete"
	actor.Go(ctx, func(context.Context) (string, error) {
		return c.pages[url], nil // want sharedstate "c.pages is read on another goroutine, while Receive changes it"
	}, func(page string, _ error) { c.pages[url] = page })

	if c.client == nil {
		c.client = new(int)
	}
	actor.Go(ctx, c.measure, func(int, error) { c.visits++ })
	actor.Await(ctx, c.count, func(int, error) {})
	visits := c.visits
	go func() {
		visits += c.depth + *c.client
		c.running.Add(1)
	}()
	go c.failed()
}

type joining struct{ left, right int }

func (j *joining) Receive(*actor.Context, Tick) {
	inParallel(func() { j.left++ }, func() { j.right++ })
	done := make(chan struct{})
	go func() {
		j.left++
		close(done)
	}()
	<-done
}

// exclusive lends a buffer to one piece of work at a time.
type exclusive struct {
	busy   bool
	buffer []byte
	total  int
}

func (e *exclusive) Receive(ctx *actor.Context, _ Tick) {
	if e.busy {
		ctx.Reply(e.total)
		return
	}
	e.busy = true
	actor.Go(ctx, func(context.Context) (int, error) {
		e.buffer = append(e.buffer, 0)
		e.total++ // want sharedstate "the assignment to e.total"
		return 0, nil
	}, func(int, error) { e.busy, e.buffer = false, nil })
}

// scanner starts a scan when the previous scan has ended, and only the scans use the cursor.
type scanner struct{ cursor int }

func (s *scanner) scan(context.Context) (int, error) { s.cursor++; return s.cursor, nil }

func (s *scanner) Receive(ctx *actor.Context, _ Tick) {
	actor.Go(ctx, s.scan, func(int, error) { ctx.After(time.Second, Tick{}) })
}

func counting() actor.Actor {
	count := 0
	return actor.Func(func(*actor.Context) {
		own := 0
		go func() {
			count++ // want sharedstate "the assignment to count"
			own++
		}()
	})
}

type recursive struct{ self, parent actor.Ref[Quote] }

func quoteOf(ctx context.Context, from actor.Ref[Quote]) { _, _ = actor.Ask(ctx, from, Quote{}) }
func ownRef(ctx *actor.Context) actor.Ref[Quote]         { return actor.Self[Quote](ctx) }

func (r *recursive) PreStart(ctx *actor.Context) error {
	r.self = actor.Self[Quote](ctx)
	return nil
}

func (r *recursive) Receive(ctx *actor.Context, _ Tick) {
	self := ctx.Self()
	_, _ = actor.Ask(context.Background(), self, Quote{}) // want selfask "the actor waits for itself"
	_, _ = actor.Ask(ctx, r.self, Quote{})                // want selfask "actor.CallThen"
	quoteOf(ctx, ownRef(ctx))                             // want selfask "waits for itself"
	_ = actor.GracefulStop(ctx, self)                     // want selfask "waits for itself"

	quoteOf(ctx, r.parent)
	actor.AskThen(ctx, self, Quote{}, func(int, error) {})
	go quoteOf(context.Background(), r.self)
	actor.Go(ctx, func(work context.Context) (int, error) { return actor.Ask(work, self, Quote{}) }, func(int, error) {})
	_, _ = ctx.Spawn("child", func() actor.Actor {
		return actor.Func(func(child *actor.Context) { _, _ = actor.Ask(child, self, Quote{}) })
	})
	_ = &recursive{parent: r.self}
}

func suppressions(ctx *actor.Context) {
	go notify(ctx) //troupe:ignore contextescape only this line
	go notify(ctx) // want contextescape "another goroutine"
	//troupe:ignore noreply another check
	go notify(ctx) // want contextescape "another goroutine"
}
