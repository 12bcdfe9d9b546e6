package overload_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/overload"
)

const (
	timeout = 5 * time.Second
	service = 10 * time.Millisecond
)

// message is an ask, or a tell if it has no timeout.
type message struct {
	arrival, timeout, service time.Duration

	end     time.Duration
	refused bool
}

func (m message) answered() bool { return !m.refused && m.end-m.arrival <= m.timeout }

// arrivals returns asks at a rate per second.
func arrivals(rate int, from, until time.Duration) (all []message) {
	for at := from; at < until; at += time.Second / time.Duration(rate) {
		all = append(all, message{arrival: at, timeout: timeout, service: service})
	}
	return all
}

func burst(n int) []message { return slices.Repeat([]message{{timeout: timeout, service: service}}, n) }

// serve passes messages through a queue with a Shedder.
func serve(groups ...[]message) []message {
	all := slices.Concat(groups...)
	slices.SortStableFunc(all, func(a, b message) int { return int(a.arrival - b.arrival) })
	var s overload.Shedder
	var now time.Duration
	arrived := 0
	for i := range all {
		m := &all[i]
		for now = max(now, m.arrival); arrived < len(all) && all[arrived].arrival <= now; {
			arrived++
		}
		if behind := arrived - i - 1; m.timeout == 0 {
			s.Other(time.Unix(1, 0).Add(now), behind > 0)
		} else {
			m.refused = s.Refuses(time.Unix(1, 0).Add(now), overload.Ask{Timeout: m.timeout, Left: m.arrival + m.timeout - now, Behind: behind})
		}
		if !m.refused {
			now += m.service
		}
		m.end = now
	}
	return all
}

func count(all []message, match func(message) bool) (n int) {
	for _, m := range all {
		if match(m) {
			n++
		}
	}
	return n
}

func TestWhatFitsItsDeadlinesIsAnsweredInFull(t *testing.T) {
	slowFirst, slowLater := burst(250), burst(250)
	slowFirst[0].service, slowLater[100].service = 2*time.Second, 2*time.Second
	patient := slices.Repeat([]message{{timeout: time.Minute, service: service}}, 2000)
	for title, asks := range map[string][]message{
		"a burst":                       burst(495),
		"twice the capacity for a time": arrivals(200, 0, 4800*time.Millisecond),
		"a slow first message":          slowFirst,
		"a slow message within":         slowLater,
		"slow asks before fast ones":    slices.Concat(burst(40), slices.Repeat([]message{{timeout: timeout}}, 2000)),
		"patient askers":                patient,
	} {
		require.Equal(t, len(asks), count(serve(asks), message.answered), title)
	}
	patient[1000].timeout = time.Second
	require.Equal(t, len(patient)-1, count(serve(patient), message.answered), "one impatient asker")
}

func TestAnOverloadedQueueKeepsItsCapacityAndRefusesEarly(t *testing.T) {
	for _, rate := range []int{120, 200, 500, 1000} {
		all := serve(arrivals(rate, 0, time.Minute), arrivals(50, time.Minute, 2*time.Minute))
		for _, m := range all {
			switch {
			case m.arrival > time.Minute+time.Second:
				require.True(t, m.answered(), "after a rate of %d", rate)
			case m.arrival > 30*time.Second:
				require.Less(t, m.end-m.arrival, timeout/5, "at a rate of %d", rate)
			}
		}
		answered := count(all, func(m message) bool { return m.arrival < time.Minute && m.answered() })
		require.Greater(t, answered, 5900, "at a rate of %d", rate)
	}
}

func TestABurstThatDoesNotFitLosesOnlyItsExcess(t *testing.T) {
	all := serve(burst(5000))
	require.Greater(t, count(all, message.answered), 480)
	require.Less(t, all[len(all)-1].end, timeout+time.Second)
}

func TestCheapTellsDoNotHideAnOverload(t *testing.T) {
	tells := arrivals(800, 0, time.Minute)
	for i := range tells {
		tells[i].timeout, tells[i].service = 0, 0
	}
	all := serve(arrivals(200, 0, time.Minute), tells)
	require.Greater(t, count(all, func(m message) bool { return m.timeout > 0 && m.answered() }), 5900)
}

func TestASingleLateAskIsHandled(t *testing.T) {
	all := serve([]message{{service: time.Minute}}, burst(1), []message{{arrival: time.Second}})
	require.False(t, all[1].refused)
}

func TestAsksAmongManyTellsAreRefusedOnlyIfTheyAreLate(t *testing.T) {
	tells := append(burst(100), arrivals(100, 0, time.Minute)...) // a backlog of a second
	for i := range tells {
		tells[i].timeout = 0
	}
	asks := arrivals(2, 0, time.Minute)
	for i := range asks {
		asks[i].service = 0
	}
	asks[10].timeout = 900 * time.Millisecond
	for i := range asks[11:] {
		asks[11+i].timeout = 1200 * time.Millisecond
	}
	require.Equal(t, 1, count(serve(tells, asks), func(m message) bool { return m.refused }))
}
