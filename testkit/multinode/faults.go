package multinode

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/internal/testing/netfault"
)

// relay is the fault-injecting proxy through which one role reaches one external service.
type relay struct {
	front *acceptor
	proxy *netfault.Proxy
}

func (r *relay) close() {
	r.front.close()
	r.proxy.Close()
}

// AddService names a TCP server outside of the cluster, such as a database, at "host:port". A role
// that dials [Control.ServiceAddr] can then be cut from it. Calling AddService again with the same
// name sends new connections to another address, as a failover does.
func (c *Cluster) AddService(name, addr string) {
	c.t.Helper()
	if c.isRole(name) {
		c.t.Fatalf("multinode: %q is a role: give the service another name", name)
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		c.t.Fatalf(`multinode: the address of the service %q is not "host:port": of a URL, pass only the Host`, name)
	}
	c.services[name] = addr
	for r, relay := range c.relays {
		if r.to == name {
			relay.proxy.SetTarget(addr)
		}
	}
}

// execute performs the [Control] method that r describes, and returns its result as text.
func (c *Cluster) execute(r request) string {
	c.t.Helper()
	switch r.Op {
	case opAddr:
		_, advertise := c.net.addrs(c.role(r.Names[0]))
		return advertise
	case opListen:
		listen, _ := c.net.addrs(c.role(r.Names[0]))
		return listen
	case opPort:
		return c.port(route{c.role(r.Names[0]), r.Names[1]})
	case opService:
		return c.serviceAddr(route{c.role(r.Names[0]), r.Names[1]})
	}
	c.events.add(r.String())
	switch r.Op {
	case opKill, opTerminate, opFreeze, opResume, opRestart:
		return c.injectProcessFault(r.Op, c.Process(r.Names[0]))
	}
	c.reshape(r)
	return ""
}

// role returns its argument, and fails the test if it is not a role.
func (c *Cluster) role(name string) string {
	c.t.Helper()
	if !c.isRole(name) {
		c.t.Fatalf("multinode: %q is not among the roles %q", name, c.cfg.Roles)
	}
	return name
}

func (c *Cluster) port(key route) string {
	c.t.Helper()
	if c.ports[key] == "" {
		addr, err := c.net.expose(key.from, c.reserve())
		c.check(err)
		c.ports[key] = addr
	}
	return c.ports[key]
}

func (c *Cluster) serviceAddr(r route) string {
	c.t.Helper()
	target, ok := c.services[r.to]
	if !ok {
		c.t.Fatalf("multinode: there is no service %q: call Cluster.AddService first", r.to)
	}
	if c.relays[r] == nil {
		addr := c.FreeAddr()
		var front *acceptor
		proxy := netfault.New(dialer(target))
		proxy.Set(c.shapes.faults(r))
		c.check(c.net.within(r.from, func() (err error) {
			front, err = accept(addr, proxy.Forward)
			return err
		}))
		c.relays[r] = &relay{front, proxy}
	}
	return c.relays[r].front.listener.Addr().String()
}

// injectProcessFault kills, terminates, freezes, resumes or restarts p, depending on op. It returns
// the exit code for opTerminate, and "" otherwise.
func (c *Cluster) injectProcessFault(op string, p *Process) string {
	c.t.Helper()
	switch op {
	case opKill:
		p.Kill()
	case opTerminate:
		p.Signal(syscall.SIGTERM)
		// A frozen process can't handle the signal until it is resumed.
		p.setFrozen(false)
		return strconv.Itoa(p.Wait())
	case opFreeze:
		needSignals(c.t, "freeze")
		if !p.setFrozen(true) {
			c.t.Fatalf("multinode: %s still runs after SIGSTOP", p.label)
		}
	case opResume:
		p.setFrozen(false)
	case opRestart:
		p.Kill()
		c.Start(p.name, p.program)
	}
	return ""
}

// reshape applies the network fault that r describes, or removes all network faults for opHeal.
func (c *Cluster) reshape(r request) {
	c.t.Helper()
	if r.Amount < 0 {
		c.t.Fatalf("multinode: %v: pass a positive amount, or 0 to end the fault", r)
	}
	// Change a copy, because the packet routers read the current map without a lock.
	next := shapes{}
	if r.Op != opHeal {
		maps.Copy(next, c.shapes)
	}
	for _, way := range c.routes(r) {
		c.checkRoute(way)
		s := next[way]
		switch r.Op {
		case opThrottle:
			s.rate = int(r.Amount)
		case opDelay:
			s.delay = time.Duration(r.Amount)
		default:
			s.cut = true
		}
		next[way] = s
	}
	c.shapes = next
	for way, relay := range c.relays {
		relay.proxy.Set(next.faults(way))
	}
	c.netMu.Lock()
	defer c.netMu.Unlock()
	c.check(c.net.apply(next))
}

// routes returns the routes that a network fault affects.
func (c *Cluster) routes(r request) (routes []route) {
	c.t.Helper()
	switch r.Op {
	case opHeal:
		return nil
	case opCut:
		return []route{{r.Names[0], r.Names[1]}, {r.Names[1], r.Names[0]}}
	case opPartition:
		for _, inside := range r.Names {
			c.role(inside)
			for _, outside := range c.cfg.Roles {
				if !slices.Contains(r.Names, outside) {
					routes = append(routes, route{inside, outside}, route{outside, inside})
				}
			}
		}
		if len(routes) == 0 {
			c.t.Fatalf("multinode: a partition of %q cuts nothing: pass the roles of one side only", r.Names)
		}
		return routes
	}
	return []route{{r.Names[0], r.Names[1]}}
}

func (c *Cluster) checkRoute(r route) {
	c.t.Helper()
	switch {
	case c.isRole(r.from) && c.services[r.to] != "", c.services[r.from] != "" && c.isRole(r.to):
	case !c.isRole(r.from) || !c.isRole(r.to) || r.from == r.to:
		c.check(fmt.Errorf("there is no route from %q to %q: pass two of the roles %q, or a role and one of the services %q",
			r.from, r.to, c.cfg.Roles, slices.Sorted(maps.Keys(c.services))))
	case c.net.canShape() != nil:
		c.t.Skipf("multinode: no faults between nodes, because %v", c.net.canShape())
	}
}
