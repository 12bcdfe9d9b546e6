package openloop

import (
	"errors"
	"math"
	"slices"
	"time"
)

// UnderWayMax limits the concurrent operations of [Loop.Each].
const UnderWayMax = 10_000

// Loop is one measurement. Make one with [New]; it is used once.
type Loop struct {
	n     int
	gap   float64 // nanoseconds
	begun time.Time
	each  []time.Duration
}

// New returns a loop of n operations, perSecond of them a second.
func New(n int, perSecond float64) *Loop {
	return &Loop{n: n, gap: 1e9 / perSecond, each: make([]time.Duration, n)}
}

// Len returns the number of operations.
func (l *Loop) Len() int { return l.n }

func (l *Loop) due(i int) time.Duration { return time.Duration(float64(i) * l.gap) }

// Drive calls send for each operation when it is due, and at once for those that are
// late. It returns after the last one, or with the first error.
func (l *Loop) Drive(send func(i int) error) error {
	l.begun = time.Now()
	for i := 0; i < l.n; {
		if left := l.due(i) - time.Since(l.begun); left > 0 {
			sleep(left)
			continue
		}
		if err := send(i); err != nil {
			return err
		}
		i++
	}
	return nil
}

// Done notes that operation i is done. It may be called concurrently, once for each
// operation.
func (l *Loop) Done(i int) { l.each[i] = time.Since(l.begun) - l.due(i) }

// Each calls ask for each operation when it is due, on a new goroutine, as a server does
// for each of its requests. It waits for all of them, and returns their errors.
func (l *Loop) Each(ask func(i int) error) error {
	room := make(chan struct{}, UnderWayMax)
	errs := make(chan error, l.n)
	err := l.Drive(func(i int) error {
		room <- struct{}{}
		go func() {
			err := ask(i)
			l.Done(i)
			errs <- err
			<-room
		}()
		return nil
	})
	for range l.n {
		err = errors.Join(err, <-errs)
	}
	return err
}

// Steady returns the times of the operations without the first tenth, in which heaps grow and workers wake.
func (l *Loop) Steady() []time.Duration { return l.each[l.n/10:] }

// Percentiles returns p50, p99 and max in a unit. There must be at least one time.
func Percentiles(each []time.Duration, unit time.Duration) map[string]float64 {
	s := slices.Sorted(slices.Values(each))
	out := map[string]float64{}
	for name, part := range map[string]float64{"p50": 0.5, "p99": 0.99, "max": 1} {
		out[name] = float64(s[max(int(math.Ceil(part*float64(len(s))))-1, 0)]) / float64(unit)
	}
	return out
}
