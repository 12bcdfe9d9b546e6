package multinode

import (
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/troupe-go/troupe/internal/testing/netfault"
)

// proxies is a test network that injects faults with proxies on the loopback interface. The test
// process, rather than the node, listens on each node's advertised address. When a connection
// arrives, it finds out which node's process has dialed, and passes the connection to the proxy for
// the link between those two nodes.
type proxies struct {
	hosts       map[string]*proxyHost
	shapes      shapes
	identifyErr error // non-nil if the OS can't show who opened a connection

	mu      sync.Mutex
	current map[string]*Process // most recently started process of each role
}

// proxyHost is the part of the network that belongs to one role.
type proxyHost struct {
	listen, advertise string
	listening         bool
	// front listens on the role's advertised address. It is nil while connections are to be
	// refused.
	front   *acceptor
	from    map[string]*netfault.Proxy // proxy for the connections from each dialing role
	outside *netfault.Proxy            // fault-free proxy for dialers that aren't roles
	// orphans is the proxy for connections whose dialer can't be identified, because it has already
	// closed its socket. It holds back their data while any route to this host is cut.
	orphans *netfault.Proxy
}

func newProxies(roles []string, reserve func() int) *proxies {
	n := &proxies{hosts: map[string]*proxyHost{}, current: map[string]*Process{}, identifyErr: canIdentifyDialers()}
	for _, role := range roles {
		h := &proxyHost{listen: hostPort(loopback, reserve()), advertise: hostPort(loopback, reserve()), from: map[string]*netfault.Proxy{}}
		h.outside, h.orphans = netfault.New(dialer(h.listen)), netfault.New(dialer(h.listen))
		for _, from := range roles {
			h.from[from] = netfault.New(dialer(h.listen))
		}
		n.hosts[role] = h
	}
	return n
}

func (n *proxies) addrs(role string) (listen, advertise string) {
	return n.hosts[role].listen, n.hosts[role].advertise
}

func (n *proxies) expose(_ string, port int) (string, error) { return hostPort(loopback, port), nil }

func (n *proxies) within(_ string, f func() error) error {
	// The new process may dial before started is called, so proxyFor has to wait.
	n.mu.Lock()
	defer n.mu.Unlock()
	return f()
}

// started records p as the process of role. It must be called from a callback of [proxies.within],
// which holds n.mu.
func (n *proxies) started(role string, p *Process) { n.current[role] = p }

// proxyFor identifies the process that opened the connection c to the host h, and returns the proxy
// that applies the faults of that pair.
func (n *proxies) proxyFor(h *proxyHost, c net.Conn) *netfault.Proxy {
	if n.identifyErr != nil {
		return h.outside
	}
	var pids []int
	roles := map[int]string{} // role of each process group
	n.mu.Lock()
	for role, p := range n.current {
		pids, roles[p.group.id()] = append(pids, p.PID()), role
	}
	n.mu.Unlock()
	group := dialerGroup(c, pids)
	if role, ok := roles[group]; ok {
		return h.from[role]
	}
	if group == 0 {
		return h.orphans
	}
	return h.outside
}

func (n *proxies) setListening(role string, listening bool) error {
	n.hosts[role].listening = listening
	return n.updateFront(role)
}

// updateFront opens or closes the advertised port of role. The port is open while the role may be
// listening, and also while any of its routes is cut: seed nodes treat a refused connection as
// proof that no node runs at an address, and a real partition wouldn't let that refusal through.
func (n *proxies) updateFront(role string) (err error) {
	h := n.hosts[role]
	open := h.listening
	for other := range n.hosts {
		open = open || n.shapes[route{other, role}].cut || n.shapes[route{role, other}].cut
	}
	switch {
	case open && h.front == nil:
		h.front, err = accept(h.advertise, func(c net.Conn) { n.proxyFor(h, c).Forward(c) })
	case !open && h.front != nil:
		h.front.close()
		h.front = nil
	}
	return err
}

func (n *proxies) canShape() error {
	if n.identifyErr != nil {
		return fmt.Errorf("this system doesn't show which process has dialed a connection: %w", n.identifyErr)
	}
	return nil
}

func (n *proxies) apply(s shapes) (err error) {
	n.shapes = s
	for to, h := range n.hosts {
		cut := false
		for from, proxy := range h.from {
			proxy.Set(s.faults(route{from, to}))
			cut = cut || s[route{from, to}].cut
		}
		h.orphans.Set(netfault.Faults{Out: netfault.Direction{Hold: cut, Silent: true}})
		err = errors.Join(err, n.updateFront(to))
	}
	return err
}

func (n *proxies) close() {
	for _, h := range n.hosts {
		if h.front != nil {
			h.front.close()
		}
		h.outside.Close()
		h.orphans.Close()
		for _, proxy := range h.from {
			proxy.Close()
		}
	}
}
