package drill

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/troupe-go/troupe/actor"
)

// SkewedClock is an actor.Clock that adds an adjustable offset to the machine's wall clock.
// Monotonic time and timers are unaffected.
type SkewedClock struct{ offset atomic.Int64 }

// Set parses text as a duration, such as "-5s", and makes it the clock's offset. It confirms the
// change by writing a [ClockNotice] line to out.
func (c *SkewedClock) Set(text string, out io.Writer) error {
	offset, err := time.ParseDuration(text)
	if err == nil {
		c.offset.Store(int64(offset))
		fmt.Fprintln(out, ClockNotice(offset))
	}
	return err
}

// ClockNotice returns the line that [SkewedClock.Set] prints once it has applied offset.
func ClockNotice(offset time.Duration) string {
	return fmt.Sprintf("the wall clock is off by %v.", offset)
}

// Now implements actor.Clock.
func (c *SkewedClock) Now() time.Time { return shiftWall(time.Now(), time.Duration(c.offset.Load())) }

// AfterFunc implements actor.Clock.
func (*SkewedClock) AfterFunc(d time.Duration, f func()) actor.Timer { return time.AfterFunc(d, f) }

// shiftWall adds offset to the wall-clock reading of t but keeps its monotonic reading, as setting
// the machine's clock would. t must come from time.Now. The function needs unsafe because Time.Add
// shifts both readings.
func shiftWall(t time.Time, offset time.Duration) time.Time {
	t = t.Add(offset)
	(*struct {
		_         uint64
		monotonic time.Duration
	})(unsafe.Pointer(&t)).monotonic -= offset
	return t
}
