package multinode

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Control provides the addresses of a test's nodes, and injects faults. [Cluster] and [Node] embed
// it. A fault is in effect when its method returns. Passing an unknown name fails the test.
//
// Network faults accumulate until [Control.Heal], and survive restarts. They don't affect the
// test's own connections. In Cut, CutOneWay, Throttle and Delay, one of the two names may be a
// service; see [Cluster.AddService].
type Control struct {
	t  testing.TB
	do func(request) string
}

// request is a call of a method of Control or Node. A node sends it to the test's process as JSON.
type request struct {
	Op     string
	Names  []string
	Amount int64
	Failed bool // the node's test has failed
}

// The operations of Control.
const (
	opAddr      = "address of"
	opListen    = "listen address of"
	opPort      = "port of"
	opService   = "service address of"
	opKill      = "kill"
	opTerminate = "terminate"
	opFreeze    = "freeze"
	opResume    = "resume"
	opRestart   = "restart"
	opPartition = "partition"
	opCut       = "cut"
	opCutOneWay = "cut one way"
	opThrottle  = "throttle"
	opDelay     = "delay"
	opHeal      = "heal"
)

func (r request) String() string {
	text := strings.TrimSpace(r.Op + " " + strings.Join(r.Names, ", "))
	switch r.Op {
	case opThrottle:
		return fmt.Sprintf("%s to %d bytes a second", text, r.Amount)
	case opDelay:
		return fmt.Sprintf("%s by %v", text, time.Duration(r.Amount))
	}
	return text
}

func (c Control) call(op string, amount int64, names ...string) string {
	c.t.Helper()
	return c.do(request{Op: op, Names: names, Amount: amount})
}

// Addr returns the "host:port" that a role advertises, and by which the others know it.
func (c Control) Addr(role string) string { c.t.Helper(); return c.call(opAddr, 0, role) }

// Listen returns the "host:port" on which a role listens for other nodes. Connections to
// [Control.Addr] arrive there.
func (c Control) Listen(role string) string { c.t.Helper(); return c.call(opListen, 0, role) }

// Port returns an additional "host:port" on which role can listen and which the test can dial, for
// example for HTTP. Repeated calls with the same role and name return the same address. Network
// faults affect this port only if the nodes run in network namespaces.
func (c Control) Port(role, name string) string { c.t.Helper(); return c.call(opPort, 0, role, name) }

// ServiceAddr returns the "host:port" through which a role reaches a service. Each role has its own.
func (c Control) ServiceAddr(role, service string) string {
	c.t.Helper()
	return c.call(opService, 0, role, service)
}

// Kill kills the named process and its descendants, and waits until they have exited.
func (c Control) Kill(name string) { c.t.Helper(); c.call(opKill, 0, name) }

// Terminate sends SIGTERM to the named process, waits until it exits, and returns its exit code, or
// -1 if a signal killed it. A node started by [Run] stops its [Node.System], which leaves the
// cluster, and is then killed.
func (c Control) Terminate(name string) int {
	c.t.Helper()
	code, _ := strconv.Atoi(c.call(opTerminate, 0, name))
	return code
}

// Freeze stops a process and its descendants with SIGSTOP. Their connections stay open.
func (c Control) Freeze(name string) { c.t.Helper(); c.call(opFreeze, 0, name) }

// Resume continues a frozen process.
func (c Control) Resume(name string) { c.t.Helper(); c.call(opResume, 0, name) }

// Restart kills a process if it still runs, and starts its program again, with the same addresses.
func (c Control) Restart(name string) { c.t.Helper(); c.call(opRestart, 0, name) }

// Partition cuts the given roles from all other roles, in both directions. Services stay reachable.
func (c Control) Partition(roles ...string) { c.t.Helper(); c.call(opPartition, 0, roles...) }

// Cut blocks all traffic between a and b, in both directions. Neither side receives an error.
// Connections that neither side has closed resume after [Control.Heal].
func (c Control) Cut(a, b string) { c.t.Helper(); c.call(opCut, 0, a, b) }

// CutOneWay blocks the traffic from the first node to the second, regardless of which one opened
// the connection. With network namespaces it also blocks TCP acknowledgements, so the opposite
// direction of each connection soon stalls too.
func (c Control) CutOneWay(from, to string) { c.t.Helper(); c.call(opCutOneWay, 0, from, to) }

// Throttle limits the bandwidth from the first node to the second. With proxies the limit applies
// to each connection; with network namespaces it applies to all of them together. A rate of 0
// removes the limit.
func (c Control) Throttle(from, to string, bytesPerSecond int) {
	c.t.Helper()
	c.call(opThrottle, int64(bytesPerSecond), from, to)
}

// Delay adds the latency d to the traffic from the first node to the second. A d of 0 removes the
// delay.
func (c Control) Delay(from, to string, d time.Duration) {
	c.t.Helper()
	c.call(opDelay, int64(d), from, to)
}

// Heal ends all network faults.
func (c Control) Heal() { c.t.Helper(); c.call(opHeal, 0) }
