package multinode

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Control has the addresses and the faults of a test. [Cluster] and [Node] embed it. A fault is in
// force when its method returns. An unknown name fails the test.
//
// Network faults accumulate until [Control.Heal], and survive restarts. They don't affect the test's
// own connections. In Cut, CutOneWay, Throttle and Delay, one of the two names may be a service; see
// [Cluster.AddService].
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

// Port returns a further "host:port" of a role, such as for HTTP: the same one for the same name. The
// role listens on it and the test dials it. Faults apply to it only between namespaces.
func (c Control) Port(role, name string) string { c.t.Helper(); return c.call(opPort, 0, role, name) }

// ServiceAddr returns the "host:port" through which a role reaches a service. Each role has its own.
func (c Control) ServiceAddr(role, service string) string {
	c.t.Helper()
	return c.call(opService, 0, role, service)
}

// Kill kills a process and its descendants, and waits for their end.
func (c Control) Kill(name string) { c.t.Helper(); c.call(opKill, 0, name) }

// Terminate sends SIGTERM to a process, waits for its end, and returns its exit code, or -1 if a
// signal ended it. A node of [Run] stops its [Node.System], which leaves the cluster, and is then killed.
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

// Cut stops all traffic between a and b. Neither gets an error, and connections that both keep
// open continue after [Control.Heal].
func (c Control) Cut(a, b string) { c.t.Helper(); c.call(opCut, 0, a, b) }

// CutOneWay stops what from sends to to, whichever of them has dialed. Between namespaces that includes
// the acknowledgements of TCP, so the opposite direction of each connection soon stalls too.
func (c Control) CutOneWay(from, to string) { c.t.Helper(); c.call(opCutOneWay, 0, from, to) }

// Throttle limits what from sends to to. The limit applies to each connection, or between namespaces
// to their sum. A rate of 0 removes the limit.
func (c Control) Throttle(from, to string, bytesPerSecond int) {
	c.t.Helper()
	c.call(opThrottle, int64(bytesPerSecond), from, to)
}

// Delay delays what from sends to to. A delay of 0 removes the delay.
func (c Control) Delay(from, to string, d time.Duration) {
	c.t.Helper()
	c.call(opDelay, int64(d), from, to)
}

// Heal ends all network faults.
func (c Control) Heal() { c.t.Helper(); c.call(opHeal, 0) }
