package multinode

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
)

// Tests reserve ports from this range. It is below the ephemeral range, which operating systems use
// for outgoing connections and for port 0.
const (
	portFirst = 20_000
	portCount = 12_000
)

const loopback = "127.0.0.1"

// reservePort returns a free TCP port. The reservation is a UDP socket with the same number: other
// processes see it, the TCP port stays free across restarts, and the kernel releases it after a crash.
func reservePort() (port int, reservation io.Closer, err error) {
	first := rand.IntN(portCount)
	for i := range portCount {
		port = portFirst + (first+i)%portCount
		if reservation, err = net.ListenPacket("udp4", hostPort(loopback, port)); err != nil {
			continue
		}
		var probe net.Listener
		if probe, err = net.Listen("tcp4", hostPort(loopback, port)); err == nil {
			return port, reservation, probe.Close()
		}
		_ = reservation.Close()
	}
	return 0, nil, fmt.Errorf("no free port from %d to %d: %w", portFirst, portFirst+portCount-1, err)
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
