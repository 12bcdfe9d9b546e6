package simtest

import (
	"time"
	"unsafe"
)

// reading mirrors the memory layout of a time.Time that has both a wall clock and a monotonic clock
// reading. The simulator has to construct these values itself, because package time creates them
// only from the real clocks. TestInstants fails if the layout changes.
type reading struct {
	wall uint64 // 1 flag bit, 33 bits of seconds since 1885, 30 of nanoseconds
	ran  int64  // nanoseconds of the monotonic clock
	_    *time.Location
}

// hasMonotonic is the flag bit that indicates that a time.Time has a monotonic clock reading.
const hasMonotonic = 1 << 63

var since1885 = time.Date(1885, 1, 1, 0, 0, 0, 0, time.UTC).Unix()

// instant returns what time.Now returns on a machine whose wall clock shows wall, and which
// has been up for the time ran.
func instant(wall time.Time, ran time.Duration) time.Time {
	t := time.Time{}
	r := (*reading)(unsafe.Pointer(&t))
	r.wall = hasMonotonic | uint64(wall.Unix()-since1885)<<30 | uint64(wall.Nanosecond())
	r.ran = int64(ran)
	return t
}

// SetWall moves the wall clock of the node's machine by d, as an operator or a time
// server does. Timers and differences between two times aren't affected.
func (w *World) SetWall(n *Node, d time.Duration) {
	w.fault(n.name, "the wall clock of %s is moved by %v", n.name, d)
	n.wall += d
}
