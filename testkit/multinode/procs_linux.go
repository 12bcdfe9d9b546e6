package multinode

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// canIdentifyDialers returns nil if this machine can show which process opened a connection, and
// otherwise the reason why it can't.
func canIdentifyDialers() error {
	_, err := os.Stat(tcpTable + "tcp")
	return err
}

// tcpTable is the directory whose files list the sockets of the test's network namespace. /proc/net
// is unsuitable: it refers to the main thread, which may briefly be in another namespace.
const tcpTable = "/proc/thread-self/net/"

// dialerGroup returns the id of the process group that opened the accepted connection c, or 0 if
// the dialer has closed its socket. It examines the process ids in likely before all others.
func dialerGroup(c net.Conn, likely []int) int {
	inode := ""
	for try := 0; try < 3 && inode == ""; try++ { // a read can miss a socket while the table changes
		inode = socketInode(c.RemoteAddr().(*net.TCPAddr).Port, c.LocalAddr().(*net.TCPAddr).Port)
	}
	if inode == "" || inode == "0" {
		return 0
	}
	for _, pids := range []func() []int{func() []int { return append(likely, os.Getpid()) }, allProcesses} {
		for _, pid := range pids() {
			if holds(pid, "socket:["+inode+"]") {
				// Ask the kernel, because QEMU shows a process a stat file of its own that lacks the group.
				group, err := syscall.Getpgid(pid)
				if err != nil {
					return 0 // the process has ended
				}
				return group
			}
		}
	}
	return 0
}

// socketInode returns the inode of the socket that is connected from one port to another.
func socketInode(from, to int) string {
	local, remote := fmt.Sprintf(":%04X", from), fmt.Sprintf(":%04X", to)
	found := ""
	for _, family := range []string{"tcp", "tcp6"} { // Java dials IPv4 addresses from IPv6 sockets
		table, _ := os.ReadFile(tcpTable + family)
		for row := range strings.Lines(string(table)) {
			if !strings.Contains(row, local) {
				continue
			}
			// sl local_address rem_address st tx_queue:rx_queue tr:when retrnsmt uid timeout inode
			if f := strings.Fields(row); len(f) > 9 && strings.HasSuffix(f[1], local) && strings.HasSuffix(f[2], remote) {
				found = f[9]
				if found != "0" {
					return found
				}
			}
		}
	}
	return found
}

func holds(pid int, file string) bool {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	descriptors, _ := os.ReadDir(dir) // the process may have ended
	for _, d := range descriptors {
		if target, _ := os.Readlink(dir + d.Name()); target == file {
			return true
		}
	}
	return false
}

func allProcesses() (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// status reads the state letter and the process group from the stat file of a process or thread in
// /proc. A process that has exited but hasn't been reaped has the state Z or X. The state is "" if
// the file can't be read, as happens once the process has been reaped.
func status(file string) (state string, group int) {
	stat, _ := os.ReadFile(file)
	// "pid (name) state parent group ...", where the name may contain anything
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(f) < 3 {
		return "", 0
	}
	group, _ = strconv.Atoi(f[2])
	return f[0], group
}

// groupRuns reports whether a thread of the group, apart from its leader, is neither stopped nor dead.
// On a busy machine threads run for a while after SIGSTOP or SIGKILL.
func groupRuns(id int) bool {
	for _, pid := range allProcesses() {
		if _, group := status(fmt.Sprintf("/proc/%d/stat", pid)); group != id || pid == id {
			continue
		}
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		for _, thread := range threads {
			if state, _ := status(thread); !strings.Contains("TtZX", state) {
				return true
			}
		}
	}
	return false
}

// stopAccepting makes the port of l refuse connections at once. Closing l isn't enough: a child that
// is being forked holds a copy of the socket, which would accept connections and then reset them.
func stopAccepting(l net.Listener) {
	if tcp, ok := l.(*net.TCPListener); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) })
		}
	}
}
