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

// The metadata of each committed offset consists of a prefix, startMark or progressMark, followed
// by the consumer group's encoded [origin].
const (
	// startMark begins the metadata of a commit that records a partition's starting offset, before
	// any record was processed. The commits of Troupe 0.4 have this prefix too, followed by the number
	// of partitions that the topic had when the group first read it, or by 0 if the group had already
	// made progress.
	startMark = "troupe-start "
	// progressMark begins the metadata of a commit that follows a processed record. It must not be
	// longer than startMark, whose length is used in the size check of session.commit.
	progressMark = "troupe-read "
	// originFormat is the format version with which an encoded [origin] begins.
	originFormat = "v2"
)

// origin records, by topic name, which partitions existed when the consumer group first read the
// topic, and at which offsets they start. Kafka has no conditional commit, so a member that
// committed the starting offset of another member's partition could overwrite that member's
// progress. Instead, members pass the origin to each other in the metadata of their own commits. An
// origin is immutable.
type origin map[string]topicOrigin

type topicOrigin struct {
	id string // checksum of the topic's id, to detect a re-created topic
	// partitions is the number of partitions that the topic had when the consumer group first read
	// it. Only those partitions can contain older records that the group should skip. Partitions
	// with this or a higher number were added later.
	partitions int32
	// pending maps each partition that has no committed offset yet to its starting offset.
	pending map[int32]kgo.EpochOffset
}

// encode formats o for the metadata of a commit. For example, "v2 payments:0a1b2c3d:4:2=20@0:3=7@1"
// describes the topic payments with short id 0a1b2c3d and 4 partitions, where partition 2 starts at
// offset 20 in leader epoch 0, and partition 3 at offset 7 in epoch 1.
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

// decodeOrigin parses the [origin] in the metadata of a committed offset. It returns nil if the
// metadata holds none in this format, for example because another release of Troupe or an external
// tool made the commit.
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

// with returns a copy of o in which t is the entry for the named topic.
func (o origin) with(name string, t topicOrigin) origin {
	next := origin{}
	maps.Copy(next, o)
	next[name] = t
	return next
}

// pending returns the starting offsets of the partitions that have no commit yet, in all topics.
func (o origin) pending() positions {
	all := positions{}
	for name, t := range o {
		for n, at := range t.pending {
			all.set(name, n, at)
		}
	}
	return all
}

// without returns a copy of o that omits the starting offsets of the partitions in committed.
func (o origin) without(committed positions) origin {
	next := origin{}
	for name, t := range o {
		t.pending = maps.Clone(t.pending)
		maps.DeleteFunc(t.pending, func(n int32, _ kgo.EpochOffset) bool { return committed.has(name, n) })
		next[name] = t
	}
	return next
}

// unrecorded describes an existing topic whose starting offsets aren't recorded in the consumer
// group's [origin].
type unrecorded struct {
	name  string
	begun bool // the consumer group may already have started to read the topic
}

// learn merges o, this member's cached record of starting offsets, with the origins in the metadata
// of the group's commits, and returns the result as next. lacking lists the existing topics for
// which neither has an entry.
func (o origin) learn(topics map[string]topicState, commits kadm.OffsetResponses) (next origin, lacking []unrecorded) {
	stored, committed := storedOrigins(commits), positionsOf(commits)
	next = origin{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		state, entries, hasCommits := topics[name], stored[name], len(committed[name]) > 0
		// An entry with no partitions means that the topic was reported missing. Ignore it if the
		// group's commits mention the topic, because a broker with stale metadata may have made
		// that report.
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

// storedOrigins decodes each distinct [origin] in the metadata of commits, and returns their
// entries grouped by topic.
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

// earliest merges the entries that several group members have recorded independently for one topic.
// It keeps the lowest partition count and the lowest starting offsets, so that as few records as
// possible are skipped. now is the topic's current metadata.
func earliest(entries []topicOrigin, now topicState) topicOrigin {
	merged := topicOrigin{id: now.shortID(), partitions: entries[0].partitions, pending: map[int32]kgo.EpochOffset{}}
	for _, t := range entries {
		// The topic was re-created, so all its records must be read.
		if t.id != "" && now.id != "" && t.id != now.shortID() {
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

// partitionsAtMost returns an upper bound for the number of partitions that a topic had when the
// consumer group first read it. A topic never loses partitions, so its current count, partitions,
// is one bound. If Troupe 0.4 wrote any of the group's commits, their metadata may contain an
// earlier count. The result is the lowest of these counts.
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

// positions holds the next offsets to read, by topic and partition.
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

// first returns a copy of p that is limited to count partitions. It keeps those that sort first by
// topic name and partition number.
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
