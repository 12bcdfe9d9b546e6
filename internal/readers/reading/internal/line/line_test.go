package line

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type bubbleClock struct{}

func (bubbleClock) Now() time.Time                                  { return time.Now() }
func (bubbleClock) AfterFunc(d time.Duration, f func()) actor.Timer { return time.AfterFunc(d, f) }

type waiter struct {
	Ticket
	admitted actor.Latch
}

func joinLine(l *Line, key string) *waiter {
	w := new(waiter)
	l.Join(&w.Ticket, key, &w.admitted)
	return w
}

func admitted(waiters ...*waiter) (all []bool) {
	for _, w := range waiters {
		all = append(all, w.admitted.IsOpen())
	}
	return all
}

func TestALineGrantsItsTurnsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(bubbleClock{}, 2, time.Millisecond)
		a, b, impatient, c, d := joinLine(l, "x"), joinLine(l, "x"), joinLine(l, "x"), joinLine(l, "x"), joinLine(l, "x")
		require.Equal(t, []bool{true, true, false, false, false}, admitted(a, b, impatient, c, d))
		impatient.Leave()
		require.Equal(t, []bool{false, false}, admitted(c, d), "it had no turn to pass on")
		b.Leave()
		b.Leave()
		require.Equal(t, []bool{false, true, false}, admitted(impatient, c, d))
		for _, w := range []*waiter{a, c, d} {
			w.Leave()
		}
		require.Zero(t, l.taken)
		require.Empty(t, l.groups)
	})
}

func TestALineServesAnotherGroupAfterATimeSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(bubbleClock{}, 1, time.Millisecond)
		first, second, third, other := joinLine(l, "popular"), joinLine(l, "popular"), joinLine(l, "popular"), joinLine(l, "other")
		first.Leave()
		require.Equal(t, []bool{true, false, false}, admitted(second, third, other))
		time.Sleep(sliceMin)
		second.Leave()
		synctest.Wait()
		require.Equal(t, []bool{false, true}, admitted(third, other))
	})
}

func TestATimeSliceLastsAsLongAsTheWaitBeforeIt(t *testing.T) {
	for wait, slice := range map[time.Duration]time.Duration{time.Microsecond: sliceMin, 7 * time.Millisecond: 7 * time.Millisecond, time.Second: sliceMax} {
		synctest.Test(t, func(t *testing.T) {
			l := New(bubbleClock{}, 1, wait)
			first, second, third, fourth := joinLine(l, "x"), joinLine(l, "x"), joinLine(l, "x"), joinLine(l, "x")
			time.Sleep(gapsAfter)
			first.Leave()
			<-second.admitted.Done()
			time.Sleep(slice - time.Nanosecond)
			second.Leave()
			require.Equal(t, []bool{true}, admitted(third), "the slice hasn't ended")
			time.Sleep(time.Nanosecond)
			third.Leave()
			require.Equal(t, []bool{false}, admitted(fourth), "the slice has ended")
			<-fourth.admitted.Done()
		})
	}
}

func TestALineThatStaysBusyLeavesGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(bubbleClock{}, 1, time.Millisecond)
		first, second := joinLine(l, "x"), joinLine(l, "x")
		time.Sleep(gapsAfter)
		first.Leave()
		began := time.Now()
		<-second.admitted.Done()
		require.Equal(t, time.Millisecond, time.Since(began))

		second.Leave()
		time.Sleep(time.Second)
		require.Equal(t, []bool{true}, admitted(joinLine(l, "x")), "an idle line admits at once")
	})
}
