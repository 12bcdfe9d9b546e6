package actor

import "time"

// Lifetime is the spawn option that stops an actor this long after its start, as
// [Context.Stop] would. Zero means no limit; a negative value makes the spawn fail.
type Lifetime time.Duration

func (l Lifetime) applySpawn(o *options) { o.lifetime = time.Duration(l) }

// limitLife starts the timer for the actor's Lifetime at its first start. Restarts don't
// extend it.
func (c *cell) limitLife() {
	d := c.spec.lifetime
	if d <= 0 || c.rareExtras().life != nil {
		return
	}
	c.x.rare.life = c.sys.clock.AfterFunc(d, func() { c.signal(signal{kind: signalStop}) })
}

// SpawnTemporary spawns a child for a single conversation. Its name is generated, it
// isn't restarted when it fails, and it is stopped after within if it is still running.
// Options override these settings. Watch the child to learn when it stops.
func (c *Context) SpawnTemporary(within time.Duration, factory func() Actor, opts ...SpawnOption) (PID, error) {
	all := append([]SpawnOption{Lifetime(within), Supervise{MaxRestarts: -1}}, opts...)
	return c.Spawn("", factory, all...)
}
