package postgres

import "time"

const (
	// A change of the mode costs each active id a transaction with two round trips, so changes are rare.
	splitAfter, mergeAfter = 500 * time.Millisecond, 10 * time.Second
	// stallAfter is how long a write waits for the shared writer before the dedicated writers take over.
	stallAfter = 250 * time.Millisecond
	// If even the fastest commit takes slowCommit, the writer waits for the disk or the network, and commits should overlap.
	slowCommit = 2 * time.Millisecond
	// minCommits is how many commits it takes to judge a load.
	minCommits = 8
)

// load describes the recent commits.
type load struct {
	since           time.Time
	commits, writes int
	delaying        int           // commits at whose end other writes were waiting
	busy            time.Duration // sum of the commits' durations
}

func (l *load) add(writes int, took time.Duration, delaying bool) {
	l.commits, l.writes, l.busy = l.commits+1, l.writes+writes, l.busy+took
	if delaying {
		l.delaying++
	}
}

// sufficient reports whether the load has enough commits to be judged. Before a split only busy time counts, because the
// first commits of a new connection are slow on any server.
func (l load) sufficient(split bool, now time.Time) bool {
	if split {
		return l.commits >= minCommits && now.Sub(l.since) >= mergeAfter
	}
	return l.commits >= minCommits && l.busy >= splitAfter
}

// needsSplit reports whether a load is for several writers, given whether several have carried it.
func (l load) needsSplit(split bool, fastest time.Duration, batchMax int) bool {
	if split {
		return fastest >= slowCommit/2 || l.writes >= l.commits*batchMax/16
	}
	full := l.writes >= l.commits*batchMax*3/4
	return 2*l.delaying >= l.commits && (full || fastest >= slowCommit)
}

// minWindowed is the shortest duration of the last minute or two.
type minWindowed struct {
	since           time.Time
	recent, earlier time.Duration
}

func (m *minWindowed) add(now time.Time, took time.Duration) {
	if m.since.IsZero() {
		m.recent = took
	}
	if now.Sub(m.since) >= time.Minute {
		*m = minWindowed{since: now, recent: took, earlier: m.recent}
	}
	m.recent = min(m.recent, took)
}

func (m minWindowed) duration() time.Duration { return min(m.recent, m.earlier) }
