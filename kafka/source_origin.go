package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The metadata of a commit is a mark, followed by the group's origin.
const (
	// startMark is for a starting position. Release 0.4 writes it too, followed by the topic's number of partitions at the
	// group's beginning, or by 0 if the group had progress already.
	startMark = "troupe-start "
	// progressMark is for a position after a record. It is no longer than startMark.
	progressMark = "troupe-read "
	// originFormat is the first word of an encoded origin.
	originFormat = "v2"
)

// origin says, by topic, what existed when a group began to read the topic. Kafka has no conditional commit, so a member
// commits only for its own partitions, and passes the origin to the other members in the metadata of its commits. An origin is
// never modified.
type origin map[string]topicOrigin

type topicOrigin struct {
	id string // see [topicState.shortID]
	// partitions is how many partitions may have history. Partitions with this or a higher number were added later.
	partitions int32
	// pending has the starting positions of the partitions that have no commit yet.
	pending map[int32]kgo.EpochOffset
}

// encode returns a text such as "v2 payments:0a1b2c3d:4:2=20@0:3=7@1", in which partition 2 starts at offset 20 in epoch 0.
func (o origin) encode() string {
	text := []byte(originFormat)
	for _, name := range slices.Sorted(maps.Keys(o)) {
		t := o[name]
		text = fmt.Appendf(text, " %s:%s:%d", name, t.id, t.partitions)
		for _, n := range slices.Sorted(maps.Keys(t.pending)) {
			text = fmt.Appendf(text, ":%d=%d@%d", n, t.pending[n].Offset, t.pending[n].Epoch)
		}
	}
	return string(text)
}

// decodeOrigin returns the origin in the metadata of a commit. It returns nil if another release or a tool has made the commit.
func decodeOrigin(metadata string) origin {
	words := strings.Split(metadata, " ")
	if len(words) < 3 || words[0]+" " != startMark && words[0]+" " != progressMark || words[1] != originFormat {
		return nil
	}
	o := origin{}
	for _, word := range words[2:] {
		fields := strings.Split(word, ":")
		if len(fields) < 3 {
			return nil
		}
		partitions, err := strconv.ParseUint(fields[2], 10, 31)
		if err != nil {
			return nil
		}
		t := topicOrigin{id: fields[1], partitions: int32(partitions), pending: map[int32]kgo.EpochOffset{}}
		for _, field := range fields[3:] {
			var n int32
			var at kgo.EpochOffset
			if _, err := fmt.Sscanf(field, "%d=%d@%d", &n, &at.Offset, &at.Epoch); err != nil || at.Offset < 0 {
				return nil
			}
			t.pending[n] = at
		}
		o[fields[0]] = t
	}
	return o
}

// with returns the origin with an entry for a topic.
func (o origin) with(name string, t topicOrigin) origin {
	next := origin{}
	maps.Copy(next, o)
	next[name] = t
	return next
}

// pending returns the starting positions of all topics.
func (o origin) pending() positions {
	all := positions{}
	for name, t := range o {
		for n, at := range t.pending {
			all.set(name, n, at)
		}
	}
	return all
}

// without returns the origin without the starting positions of partitions that have a commit.
func (o origin) without(committed positions) origin {
	next := origin{}
	for name, t := range o {
		t.pending = maps.Clone(t.pending)
		maps.DeleteFunc(t.pending, func(n int32, _ kgo.EpochOffset) bool { return committed.has(name, n) })
		next[name] = t
	}
	return next
}

// unrecorded is a topic that the origin lacks.
type unrecorded struct {
	name  string
	begun bool // the group may have begun the topic at an unknown time
}

// learn combines what a member remembers with the group's commits. It also returns the existing topics without an entry.
func (o origin) learn(topics map[string]topicState, commits kadm.OffsetResponses) (next origin, lacking []unrecorded) {
	stored, committed := storedOrigins(commits), positionsOf(commits)
	next = origin{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		state, entries, hasCommits := topics[name], stored[name], len(committed[name]) > 0
		// Commits outweigh the memory of a missing topic, which a broker with stale metadata may have reported.
		if t, ok := o[name]; ok && (t.partitions > 0 || len(entries) == 0 && !hasCommits) {
			entries = append(entries, t)
		}
		switch {
		case len(entries) > 0:
			next[name] = earliest(entries, state)
		case state.missing() && !hasCommits:
			next[name] = topicOrigin{}
		case state.err == nil:
			lacking = append(lacking, unrecorded{name, hasCommits || len(stored) == 0 && len(committed) > 0})
		}
	}
	return next.without(committed), lacking
}

// storedOrigins returns, by topic, the entries of the distinct origins in a group's commits.
func storedOrigins(commits kadm.OffsetResponses) map[string][]topicOrigin {
	entries, seen := map[string][]topicOrigin{}, map[string]bool{}
	commits.Each(func(c kadm.OffsetResponse) {
		if c.At < 0 || seen[c.Metadata] {
			return
		}
		seen[c.Metadata] = true
		for name, t := range decodeOrigin(c.Metadata) {
			entries[name] = append(entries[name], t)
		}
	})
	return entries
}

// earliest merges the entries of members that have begun a topic independently.
func earliest(entries []topicOrigin, now topicState) topicOrigin {
	merged := topicOrigin{id: now.shortID(), partitions: entries[0].partitions, pending: map[int32]kgo.EpochOffset{}}
	for _, t := range entries {
		if t.id != "" && now.id != "" && t.id != now.shortID() { // the topic was created again, so it has no history
			return topicOrigin{id: now.shortID()}
		}
		merged.id, merged.partitions = cmp.Or(merged.id, t.id), min(merged.partitions, t.partitions)
		for n, at := range t.pending {
			if other, ok := merged.pending[n]; !ok || at.Offset < other.Offset {
				merged.pending[n] = at
			}
		}
	}
	maps.DeleteFunc(merged.pending, func(n int32, _ kgo.EpochOffset) bool { return n >= merged.partitions })
	return merged
}

// partitionsAtMost returns how many partitions a topic had at most when an older group began.
func partitionsAtMost(commits map[int32]kadm.OffsetResponse, partitions int32) int32 {
	for _, c := range commits {
		text, marked := strings.CutPrefix(c.Metadata, startMark)
		count, err := strconv.ParseUint(text, 10, 31)
		if marked && err == nil && count > 0 {
			partitions = min(partitions, int32(count))
		}
	}
	return partitions
}

// positions has the next offsets to read, by topic and partition.
type positions map[string]map[int32]kgo.EpochOffset

func positionsOf(commits kadm.OffsetResponses) positions {
	all := positions{}
	commits.Each(func(c kadm.OffsetResponse) {
		if c.At >= 0 {
			all.set(c.Topic, c.Partition, kgo.EpochOffset{Epoch: c.LeaderEpoch, Offset: c.At})
		}
	})
	return all
}

func (p positions) set(topic string, n int32, at kgo.EpochOffset) {
	if p[topic] == nil {
		p[topic] = map[int32]kgo.EpochOffset{}
	}
	p[topic][n] = at
}

// first returns at most count positions, in the order of topics and partitions.
func (p positions) first(count int) positions {
	some := positions{}
	for _, topic := range slices.Sorted(maps.Keys(p)) {
		for _, n := range slices.Sorted(maps.Keys(p[topic])) {
			if count == 0 {
				return some
			}
			some.set(topic, n, p[topic][n])
			count--
		}
	}
	return some
}

func (p positions) has(topic string, n int32) bool {
	_, ok := p[topic][n]
	return ok
}
