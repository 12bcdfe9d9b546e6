package crashloop

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func member(uid uint64) membership.Node { return membership.Node{Addr: "b:1", UID: uid} }

func events(first, last uint64) Item {
	return Item{Source: "events", First: Position{Minor: first}, Last: Position{Minor: last}}
}

func announcement(item Item, strikes int) report {
	return report{Seq: 1, Changes: []change{{Kind: attemptBegun, Item: item, Strikes: strikes}}}
}

func TestOnlyAnAttemptInProgressIsBlamed(t *testing.T) {
	for title, tc := range map[string]struct {
		next   report
		blamed bool
	}{
		"it is in progress":      {report{Seq: 2, Previous: 1}, true},
		"it has ended":           {report{Seq: 2, Previous: 1, Changes: []change{{Kind: attemptEnded, Item: Item{Source: "events"}}}}, false},
		"a report is lost":       {report{Seq: 3, Previous: 2}, false},
		"the member starts over": {report{Seq: 2}, false},
	} {
		t.Run(title, func(t *testing.T) {
			l, now := newLedger(time.Second), time.Unix(1, 0)
			l.received(now, member(1), announcement(events(3, 5), 0))
			l.received(now, member(1), tc.next)
			l.crashed(now, member(1))
			require.Equal(t, tc.blamed, l.blameOf(events(5, 9)) != nil)
			require.Nil(t, l.blameOf(events(6, 9)))
		})
	}
}

func TestTheDelayDoublesUpToItsLimitAndExpires(t *testing.T) {
	l, now := newLedger(time.Second), time.Unix(1, 0)
	for strikes, seconds := range []float64{1, 2, 4, 8, 16, 16} {
		host := member(uint64(strikes))
		l.received(now, host, announcement(events(1, 1), strikes))
		news := l.crashed(now, host)
		l.received(now.Add(time.Second/2), member(100), report{Seq: 1, Changes: news}) // an echo changes nothing
		b := l.blameOf(events(1, 1))
		require.Equal(t, strikes+1, b.strikes)
		require.Equal(t, news[0].Wait, b.Until.Sub(now))
		require.InDelta(t, 1.25*seconds, news[0].Wait.Seconds(), seconds/4)
		now = b.Until
	}
	l.expire(now.Add(blameFor - 1))
	require.NotEmpty(t, l.blamed)
	l.expire(now.Add(blameFor))
	require.Empty(t, l.blamed)
	require.False(t, l.onAlert(now.Add(blameFor)))
}

func TestATakeoverFromASilentMemberCountsAsOneCrash(t *testing.T) {
	l, now := newLedger(time.Second), time.Unix(1, 0)
	l.received(now, member(1), announcement(events(1, 1), 0))
	require.Empty(t, l.takeOver(now, "events"), "the member answers")
	l.setSilent(now, []membership.Node{member(1)})
	require.Empty(t, l.takeOver(now, "other events"))
	require.Len(t, l.takeOver(now, "events"), 1)
	require.Empty(t, l.crashed(now.Add(time.Minute), member(1)))
}

func TestMembersDoNotProlongEachOthersAlert(t *testing.T) {
	a, b, now := new(newLedger(time.Second)), new(newLedger(time.Second)), time.Unix(1, 0)
	for uid := range uint64(3) {
		a.crashed(now, member(uid))
		b.crashed(now, member(2-uid))
	}
	for end := now.Add(alertFor); now.Before(end); a, b = b, a {
		r := report{Seq: 1, Crashes: a.recentCrashes(now)}
		now = now.Add(100 * time.Millisecond)
		b.received(now, member(9), r)
	}
	require.False(t, a.onAlert(now) || b.onAlert(now))
}

func TestReportsAndBlamedItemsAreBounded(t *testing.T) {
	var changes []change
	for i := range 3 * itemsMax {
		changes = append(changes, change{Kind: attemptBegun, Item: Item{Source: fmt.Sprint(i)}})
	}
	l, now, parts := newLedger(time.Second), time.Unix(1, 0), split(changes)
	require.True(t, slices.Equal(changes, slices.Concat(parts...)))
	for i, part := range parts {
		require.LessOrEqual(t, len(part), 256)
		l.received(now, member(1), report{Seq: uint64(i + 1), Previous: uint64(i), Changes: part})
	}
	require.Equal(t, 2*itemsMax, len(l.crashed(now, member(1))))
	require.Equal(t, itemsMax, len(l.blamed))
}

func TestADeadlineShortensTheFirstTwoDelays(t *testing.T) {
	now := time.Unix(1, 0)
	const full = 100 * time.Second
	for title, tc := range map[string]struct {
		strikes  int
		deadline time.Time
		min, max time.Duration
	}{
		"no deadline":               {1, time.Time{}, full, full},
		"a deadline that is over":   {1, now, full, full},
		"a distant deadline":        {1, now.Add(time.Hour), full, full},
		"the first delay":           {1, now.Add(time.Minute), 10 * time.Second, 15 * time.Second},
		"the second delay":          {2, now.Add(time.Minute), 10 * time.Second, 15 * time.Second},
		"the third delay":           {3, now.Add(2 * time.Minute), full, full},
		"no delay after a deadline": {3, now.Add(time.Minute), time.Minute, time.Minute},
	} {
		t.Run(title, func(t *testing.T) {
			l := newLedger(time.Second)
			l.record(now, change{Kind: itemBlamed, Item: events(1, 1), Strikes: tc.strikes, Wait: full})
			require.WithinRange(t, l.blameOf(events(1, 1)).delayFor(tc.deadline).Until, now.Add(tc.min), now.Add(tc.max))
		})
	}
}
