//go:build unix

package cassandra_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	diaryCount = 12
	// pace is the least time between two writes to a diary.
	pace = time.Second
)

func diaryID(i int) string { return entityType + "/" + strconv.Itoa(i) }

// load writes to each diary through random nodes, and records all attempts. It never repeats a write.
type load struct {
	nodes  []string // the addresses of their HTTP servers
	client http.Client

	mu       sync.Mutex
	attempts []attempt // in the order of their ends
}

// run writes until ctx ends.
func (l *load) run(ctx context.Context, seed uint64) {
	var writers sync.WaitGroup
	for i := range diaryCount {
		writers.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			time.Sleep(pace * time.Duration(i) / diaryCount) // spreads the writes evenly
			ticker := time.NewTicker(pace)
			defer ticker.Stop()
			for n := 0; ctx.Err() == nil; n++ {
				l.write(l.nodes[random.IntN(len(l.nodes))], i, random.IntN(diaryCount), fmt.Sprintf("%d-%d", i, n))
				<-ticker.C
			}
		})
	}
	writers.Wait()
}

func (l *load) write(node string, from, to int, key string) {
	a := attempt{diary: diaryID(from), key: key, began: time.Now()}
	status, body, err := l.call(http.MethodPost, fmt.Sprintf("http://%s/diaries/%d?key=%s&to=%d", node, from, key, to))
	if err == nil && status == http.StatusOK {
		a.number, err = strconv.ParseUint(body, 10, 64)
	}
	switch {
	case err != nil:
		a.cause = err.Error()
	case status == http.StatusOK:
		a.outcome = acknowledged
	case status == statusRefused:
		a.outcome, a.cause = refused, body
	default:
		a.cause = body
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	a.ended = time.Now()
	l.attempts = append(l.attempts, a)
}

func (l *load) call(method, url string) (status int, body string, _ error) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return 0, "", err
	}
	response, err := l.client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// since returns the attempts that have ended after a time.
func (l *load) since(then time.Time) []attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	first, _ := slices.BinarySearchFunc(l.attempts, then, func(a attempt, t time.Time) int { return a.ended.Compare(t) })
	return slices.Clone(l.attempts[first:])
}

// firstSuccesses returns, for each diary, the first acknowledged write that began after a time.
func (l *load) firstSuccesses(then time.Time) map[string]attempt {
	first := map[string]attempt{}
	for _, a := range slices.Backward(l.since(then)) {
		if a.outcome == acknowledged && a.began.After(then) {
			first[a.diary] = a
		}
	}
	return first
}

// score describes the attempts of a period.
type score struct {
	counts map[outcome]int
	// gap is the longest time without any acknowledgement, and diaryGap the longest without one from the same diary.
	gap, diaryGap time.Duration
	// cause is that of the last failure.
	cause string
}

// score describes the attempts that have ended from a time until now.
func (l *load) score(from time.Time) score { return l.scoreBetween(from, time.Now()) }

func (l *load) scoreBetween(from, to time.Time) score {
	s := score{counts: map[outcome]int{}}
	last, lastOf := from, map[string]time.Time{}
	for i := range diaryCount {
		lastOf[diaryID(i)] = from
	}
	for _, a := range l.since(from) {
		if a.ended.After(to) {
			break
		}
		s.counts[a.outcome]++
		s.gap, s.diaryGap = max(s.gap, a.ended.Sub(last)), max(s.diaryGap, a.ended.Sub(lastOf[a.diary]))
		if a.outcome == acknowledged {
			last, lastOf[a.diary] = a.ended, a.ended
		} else {
			s.cause = a.cause
		}
	}
	return s
}

func (s score) String() string {
	return fmt.Sprintf("%5d acknowledged, %4d refused, %4d in doubt; longest gap %4.1f s, for one entity %4.1f s",
		s.counts[acknowledged], s.counts[refused], s.counts[inDoubt], s.gap.Seconds(), s.diaryGap.Seconds())
}
