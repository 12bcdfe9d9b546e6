package multinode

import (
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/testing/netfault"
)

// route is one direction between two nodes, or between a node and a service.
type route struct{ from, to string }

func (r route) reverse() route { return route{r.to, r.from} }

// shape holds the faults that apply to one direction between two nodes. The zero value means no
// faults.
type shape struct {
	cut   bool
	rate  int // bandwidth limit in bytes per second; 0 means none
	delay time.Duration
}

// shapes holds the network faults of each route. The map must not be modified once it has been
// passed to network.apply.
type shapes map[route]shape

// faults returns the proxy settings, for both directions, of the connections that r.from opens to
// r.to.
func (s shapes) faults(r route) netfault.Faults {
	direction := func(s shape) netfault.Direction {
		return netfault.Direction{Hold: s.cut, Silent: true, Rate: s.rate, Latency: s.delay}
	}
	return netfault.Faults{Out: direction(s[r]), Back: direction(s[r.reverse()])}
}

// network connects the roles. Calls of setListening and apply must not overlap.
type network interface {
	// addrs returns the address on which a role listens, and the address that others dial.
	addrs(role string) (listen, advertise string)
	// expose returns the address at which a role can listen on a reserved port, and the test can
	// dial it.
	expose(role string, port int) (string, error)
	// within calls f such that the sockets and child processes that f creates belong to the host of
	// role, for example to its network namespace.
	within(role string, f func() error) error
	// started records that p is the current process of role.
	started(role string, p *Process)
	// setListening sets whether role has a process that may be listening. While it has none,
	// connections to it are refused.
	setListening(role string, listening bool) error
	// canShape returns nil if the network can inject faults between nodes, and otherwise the reason
	// why it can't.
	canShape() error
	apply(shapes) error
	close()
}

const loopback = "127.0.0.1"

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// acceptor accepts connections, and handles each on its own goroutine.
type acceptor struct {
	listener net.Listener
	handlers sync.WaitGroup
}

func accept(addr string, handle func(net.Conn)) (*acceptor, error) {
	l, err := net.Listen("tcp4", addr)
	// Retry, because the port may still be in use: a child that is being forked briefly holds a
	// copy of each socket, even of one that was just closed.
	for try := 0; err != nil && try < 100; try++ {
		time.Sleep(10 * time.Millisecond)
		l, err = net.Listen("tcp4", addr)
	}
	if err != nil {
		return nil, err
	}
	return serve(l, handle), nil
}

func serve(l net.Listener, handle func(net.Conn)) *acceptor {
	a := &acceptor{listener: l}
	a.handlers.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return // closed; a test that runs out of descriptors fails elsewhere
			}
			a.handlers.Go(func() { handle(c) })
		}
	})
	return a
}

func (a *acceptor) close() {
	stopAccepting(a.listener)
	_ = a.listener.Close()
	a.handlers.Wait()
}

func dialer(addr string) func() (net.Conn, error) {
	return func() (net.Conn, error) { return net.DialTimeout("tcp", addr, 5*time.Second) }
}
