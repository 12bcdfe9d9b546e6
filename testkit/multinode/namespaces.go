package multinode

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/testing/netfault"
	"github.com/troupe-go/troupe/internal/testing/netns"
)

const (
	// subnet is the prefix of the roles' IP addresses. They are loopback addresses, so that a node
	// needs neither TLS nor a secret, and the test can listen on the same addresses in its own
	// namespace.
	subnet = "127.77.0."
	mtu    = 9000
	// queueMax is how many packets may wait on a route. Further packets are dropped.
	queueMax = 1024
	// maxBacklog is how long a packet may wait for a throttled route. Later packets are dropped.
	maxBacklog = time.Second
)

// namespaces is a network in which each role has a network namespace with a TUN device. The kit
// routes the IP packets among the devices, so faults need no module of the kernel.
type namespaces struct {
	hosts   []*namespaceHost // hosts[i] is the machine whose IP address ends in i+1
	shapes  atomic.Pointer[shapes]
	closed  chan struct{}
	workers sync.WaitGroup
	closers []func()
}

type namespaceHost struct {
	role, ip, addr string
	space          *netns.Namespace
	tun            *os.File
}

type packet struct {
	data []byte
	due  time.Time
}

func newNamespaces(roles []string, reserve func() int) (_ *namespaces, err error) {
	n := &namespaces{closed: make(chan struct{})}
	n.shapes.Store(&shapes{})
	defer func() {
		if err != nil {
			n.close()
		}
	}()
	for i, role := range roles {
		h := &namespaceHost{role: role, ip: fmt.Sprint(subnet, i+1)}
		if h.space, err = netns.New(); err != nil {
			return nil, err
		}
		n.hosts = append(n.hosts, h)
		if err = h.connect(); err != nil {
			return nil, err
		}
		if h.addr, err = n.expose(role, reserve()); err != nil {
			return nil, err
		}
	}
	for _, h := range n.hosts {
		n.workers.Go(func() { n.routeFrom(h) })
	}
	return n, nil
}

// connect creates the TUN device in the host's namespace, and routes the roles' subnet through it.
func (h *namespaceHost) connect() error {
	err := h.space.Do(func() (err error) {
		if h.tun, err = openTUN("eth0"); err != nil {
			return err
		}
		return os.WriteFile("/proc/sys/net/ipv4/conf/eth0/route_localnet", []byte("1"), 0)
	})
	if err != nil {
		return err
	}
	return h.space.IP("addr del 127.0.0.1/8 dev lo", "addr add 127.0.0.1/32 dev lo",
		"addr add "+h.ip+"/24 dev eth0 scope link", fmt.Sprint("link set eth0 up mtu ", mtu))
}

// routeFrom forwards the packets that a host sends, until its device is closed.
func (n *namespaces) routeFrom(from *namespaceHost) {
	queues := make([]chan packet, len(n.hosts))
	busyUntil := make([]time.Time, len(n.hosts))
	for buffer := make([]byte, mtu); ; {
		size, err := from.tun.Read(buffer)
		if err != nil {
			return
		}
		i := int(buffer[19]) - 1 // the last byte of the destination in an IPv4 header
		if size < 20 || buffer[0]>>4 != 4 || i < 0 || i >= len(n.hosts) {
			continue
		}
		s, now := (*n.shapes.Load())[route{from.role, n.hosts[i].role}], time.Now()
		if s.rate == 0 || busyUntil[i].Before(now) {
			busyUntil[i] = now
		}
		if s.cut || busyUntil[i].Sub(now) > maxBacklog {
			continue
		}
		if s.rate > 0 {
			busyUntil[i] = busyUntil[i].Add(time.Duration(size) * time.Second / time.Duration(s.rate))
		}
		if queues[i] == nil {
			queue := make(chan packet, queueMax)
			queues[i] = queue
			n.workers.Go(func() { n.deliver(queue, n.hosts[i]) })
		}
		select {
		case queues[i] <- packet{slices.Clone(buffer[:size]), busyUntil[i].Add(s.delay)}:
		default:
		}
	}
}

func (n *namespaces) deliver(queue <-chan packet, to *namespaceHost) {
	for {
		select {
		case p := <-queue:
			if wait := time.Until(p.due); wait > 0 && closedWithin(n.closed, wait) {
				return
			}
			_, _ = to.tun.Write(p.data) // IP may lose packets
		case <-n.closed:
			return
		}
	}
}

// host returns the network namespace and addresses of role, or nil if there is no such
// role.
func (n *namespaces) host(role string) *namespaceHost {
	if i := slices.IndexFunc(n.hosts, func(h *namespaceHost) bool { return h.role == role }); i >= 0 {
		return n.hosts[i]
	}
	return nil
}

func (n *namespaces) addrs(role string) (listen, advertise string) {
	return n.host(role).addr, n.host(role).addr
}

// expose forwards an address in the test's namespace to the same address in the role's.
func (n *namespaces) expose(role string, port int) (string, error) {
	h := n.host(role)
	addr := hostPort(h.ip, port)
	proxy := netfault.New(func() (c net.Conn, err error) {
		err = h.space.Do(func() (err error) {
			c, err = dialer(addr)()
			return err
		})
		return c, err
	})
	front, err := accept(addr, proxy.Forward)
	if err != nil {
		return "", err
	}
	n.closers = append(n.closers, front.close, proxy.Close)
	return addr, nil
}

func (n *namespaces) within(role string, f func() error) error { return n.host(role).space.Do(f) }

// started, setListening and canShape are no-ops for this kind of network: a packet's device
// identifies its sender, and the kernel refuses connections if no process listens.
func (n *namespaces) started(string, *Process)        {}
func (n *namespaces) setListening(string, bool) error { return nil }
func (n *namespaces) canShape() error                 { return nil }

func (n *namespaces) apply(s shapes) error {
	n.shapes.Store(&s)
	return nil
}

func (n *namespaces) close() {
	for _, closer := range n.closers {
		closer()
	}
	close(n.closed)
	for _, h := range n.hosts {
		_ = h.tun.Close() // the device is nil if connect couldn't open it
		h.space.Close()
	}
	n.workers.Wait()
}
