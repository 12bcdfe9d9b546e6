package drill

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/troupe-go/troupe/actor"
)

// SkewedClock is the machine's clock, except that its wall clock is off.
type SkewedClock struct{ offset atomic.Int64 }

// Set sets the offset to a duration such as "-5s", and writes its [ClockNotice] to out.
func (c *SkewedClock) Set(text string, out io.Writer) error {
	offset, err := time.ParseDuration(text)
	if err == nil {
		c.offset.Store(int64(offset))
		fmt.Fprintln(out, ClockNotice(offset))
	}
	return err
}

// ClockNotice returns the line that confirms an offset.
func ClockNotice(offset time.Duration) string {
	return fmt.Sprintf("the wall clock is off by %v.", offset)
}

// Now implements actor.Clock.
func (c *SkewedClock) Now() time.Time { return shiftWall(time.Now(), time.Duration(c.offset.Load())) }

// AfterFunc implements actor.Clock.
func (*SkewedClock) AfterFunc(d time.Duration, f func()) actor.Timer { return time.AfterFunc(d, f) }

// shiftWall moves the wall reading of a result of time.Now and keeps its monotonic reading, as setting the machine's
// clock does. Package time can only move both.
func shiftWall(t time.Time, offset time.Duration) time.Time {
	t = t.Add(offset)
	(*struct {
		_         uint64
		monotonic time.Duration
	})(unsafe.Pointer(&t)).monotonic -= offset
	return t
}
