//go:build !linux

package multinode

import (
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
)

// canIdentifyDialers returns nil if this machine can show which process opened a connection, and
// otherwise the reason why it can't.
func canIdentifyDialers() error {
	_, err := exec.LookPath("lsof")
	return err
}

// dialerGroup returns the process group that has dialed an accepted connection, or 0 if the dialer has
// closed its socket.
func dialerGroup(c net.Conn, _ []int) int {
	// Each line has one field: g is the group of a process, n the addresses of one of its sockets.
	out, _ := exec.Command("lsof", "-nP", "-Fgn", "-iTCP@"+c.RemoteAddr().String()).Output()
	want, group := fmt.Sprintf("n%v->%v", c.RemoteAddr(), c.LocalAddr()), 0
	for field := range strings.FieldsSeq(string(out)) {
		if id, ok := strings.CutPrefix(field, "g"); ok {
			group, _ = strconv.Atoi(id)
		} else if field == want {
			return group
		}
	}
	return 0
}

// groupRuns always returns false on this platform. The Linux version reports whether a process
// group still has running threads, but other systems don't show the state of each thread.
func groupRuns(int) bool { return false }

// stopAccepting does nothing on this platform, because only Linux can shut down a listening socket.
func stopAccepting(net.Listener) {}
