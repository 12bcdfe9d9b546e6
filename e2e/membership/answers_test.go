package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// answers records which instances have answered for each key, and when.
type answers map[string][]*answering

// answering is an instance of an entity, from its first answer to its last.
type answering struct {
	host        int
	instance    string
	first, last time.Time
}

func (a answers) add(key string, host int, instance string, at time.Time) {
	for _, one := range a[key] {
		if one.host == host && one.instance == instance {
			one.last = at
			return
		}
	}
	a[key] = append(a[key], &answering{host, instance, at, at})
}

// overlap returns the longest time for which an instance kept answering after its successor had begun
// to answer for the same key.
func (a answers) overlap() (most time.Duration, key string) {
	for k, all := range a {
		for _, old := range all {
			for _, next := range all {
				if by := old.last.Sub(next.first); next.first.After(old.first) && by > most {
					most, key = by, k
				}
			}
		}
	}
	return most, key
}

// complete reports whether, for each key, one of the hosts has answered after since.
func (a answers) complete(since time.Time, hosts []int) bool {
	found := 0
	for _, all := range a {
		for _, one := range all {
			if one.last.After(since) && slices.Contains(hosts, one.host) {
				found++
				break
			}
		}
	}
	return found == keysAsked
}

func TestOverlapMeasuresHowLongTwoInstancesAnsweredForOneKey(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(0, 0).Add(time.Duration(ms) * time.Millisecond) }
	a := answers{}
	a.add("1", 0, "a", at(0))
	a.add("1", 0, "a", at(100))
	a.add("1", 1, "b", at(200))
	a.add("1", 1, "b", at(300))
	a.add("1", 0, "c", at(400)) // the key has moved back
	most, _ := a.overlap()
	require.Zero(t, most)
	a.add("1", 1, "b", at(450))
	a.add("2", 1, "d", at(450))
	most, key := a.overlap()
	require.Equal(t, 50*time.Millisecond, most)
	require.Equal(t, "1", key)
}
