package feedtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/await"
)

const (
	// pollEvery is how often a source with nothing to read polls the in-memory broker.
	pollEvery = 50 * time.Millisecond
	// sessionTimeout is how long a member may go without polling before it is evicted from its
	// consumer group.
	sessionTimeout = 5 * time.Second
	// maxFetch is the maximum number of records in one fetch.
	maxFetch = 1000
)

var errDown = errors.New("the broker is down")

// Topic is an in-memory broker with a single topic. It is safe for concurrent use. Its sources use
// the clocks of their actor systems, so it also works in virtual time and in the simulator. Because
// the sources poll continuously, a simulator script must stop its feeds or call StaysBusy.
type Topic struct {
	name string

	mu         sync.Mutex
	generation int
	logs       [][]feed.Record
	groups     map[string]*group
	down       bool
}

// group is a consumer group. Partition p is assigned to members[p % len(members)], once its
// previous owner has released it.
type group struct {
	members   []*member
	owners    map[int32]*member
	committed map[int32]int64
}

// member is the [feed.Source] of a [Topic]. Its fields are guarded by Topic.mu.
type member struct {
	topic *Topic
	group *group

	seen time.Time
	// next holds the next offset to read in each partition that the member believes it owns.
	next   map[int32]int64
	paused map[int32]bool
}

// NewTopic returns an empty topic with at least one partition.
func NewTopic(name string, partitions int) *Topic {
	return &Topic{name: name, logs: make([][]feed.Record, max(1, partitions)), groups: map[string]*group{}}
}

// Append adds a record to the given partition, and returns the record's offset. partition is taken
// modulo the number of partitions.
func (t *Topic) Append(partition int, key, value []byte, headers ...feed.Header) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := uint(partition) % uint(len(t.logs))
	r := feed.Record{Partition: t.partition(int32(p)), Offset: int64(len(t.logs[p])), Key: slices.Clone(key), Value: slices.Clone(value), Headers: slices.Clone(headers)}
	t.logs[p] = append(t.logs[p], r)
	return r.Offset
}

func (t *Topic) partition(n int32) feed.Partition { return feed.Partition{Topic: t.name, Number: n} }

// Source returns a new member of a consumer group. A new group starts at the first record.
func (t *Topic) Source(groupName string) feed.Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &member{topic: t, group: t.group(groupName), paused: map[int32]bool{}}
}

func (t *Topic) group(name string) *group {
	if t.groups[name] == nil {
		t.groups[name] = &group{owners: map[int32]*member{}, committed: map[int32]int64{}}
	}
	return t.groups[name]
}

// Committed returns the offset at which the next owner of a partition would begin.
func (t *Topic) Committed(groupName string, partition int) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.group(groupName).committed[int32(partition)]
}

// Lag returns how many records a group hasn't committed.
func (t *Topic) Lag(groupName string) (lag int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, log := range t.logs {
		lag += int64(len(log)) - t.group(groupName).committed[int32(p)]
	}
	return lag
}

// Rewind evicts the members of a group, and makes the group read the topic again from its start.
func (t *Topic) Rewind(groupName string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*t.group(groupName) = group{owners: map[int32]*member{}, committed: map[int32]int64{}}
}

// Recreate deletes the topic with the progress of its groups, and creates it again. Offsets start at 0.
func (t *Topic) Recreate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.generation, t.logs = t.generation+1, make([][]feed.Record, len(t.logs))
	for _, g := range t.groups { //det:ok each group is reset
		*g = group{owners: map[int32]*member{}, committed: map[int32]int64{}}
	}
}

// SetDown begins or ends an outage, during which members can neither fetch nor commit. Append still
// works.
func (t *Topic) SetDown(down bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.down = down
}

// pollResult holds the assignment changes and the records that a member receives from one poll of
// the broker.
type pollResult struct {
	lost, revoked, assigned []feed.Partition
	fetches                 []feed.Fetch
	more                    bool // more records may be available, so poll again at once
	err                     error
}

func (m *member) Run(ctx context.Context, sink feed.Sink) error {
	sys := sink.System()
	defer m.leave()
	for ctx.Err() == nil {
		v := m.poll(sys.Clock().Now())
		sink.Report(v.err)
		sink.Lose(v.lost...)
		sink.Assign(v.assigned...)
		for _, f := range v.fetches {
			sink.Deliver(f)
		}
		sink.Revoke(v.revoked...)
		m.release(v.revoked)
		if !v.more {
			_ = await.Sleep(ctx, sys, pollEvery) // the loop's condition checks ctx
		}
	}
	return nil
}

func (m *member) poll(now time.Time) (v pollResult) {
	t, g := m.topic, m.group
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.down {
		return pollResult{err: errDown}
	}
	m.seen = now
	if !slices.Contains(g.members, m) {
		g.members = append(g.members, m)
	}
	if m.next == nil {
		m.next = map[int32]int64{}
	}
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return now.Sub(other.seen) > sessionTimeout })
	for p := range int32(len(t.logs)) {
		m.pollPartition(p, &v)
	}
	return v
}

func (m *member) pollPartition(p int32, v *pollResult) {
	t, g := m.topic, m.group
	if !slices.Contains(g.members, g.owners[p]) {
		delete(g.owners, p)
	}
	if _, has := m.next[p]; has && g.owners[p] != m {
		delete(m.next, p)
		v.lost = append(v.lost, t.partition(p))
	}
	meant := g.members[int(p)%len(g.members)] == m
	switch {
	case meant && g.owners[p] == nil:
		g.owners[p], m.next[p], m.paused[p] = m, min(g.committed[p], int64(len(t.logs[p]))), false
		v.assigned, v.more = append(v.assigned, t.partition(p)), true
	case g.owners[p] != m:
	case !meant:
		v.revoked = append(v.revoked, t.partition(p))
	default:
		f := feed.Fetch{Partition: t.partition(p), TopicID: fmt.Sprint(t.generation), End: int64(len(t.logs[p]))}
		if !m.paused[p] {
			f.Records = slices.Clone(t.logs[p][m.next[p]:min(m.next[p]+maxFetch, f.End)])
			m.next[p] += int64(len(f.Records))
			v.more = v.more || m.next[p] < f.End
		}
		v.fetches = append(v.fetches, f)
	}
}

func (m *member) release(partitions []feed.Partition) {
	m.topic.mu.Lock()
	defer m.topic.mu.Unlock()
	for _, p := range partitions {
		delete(m.next, p.Number)
		if m.group.owners[p.Number] == m {
			delete(m.group.owners, p.Number)
		}
	}
}

func (m *member) leave() {
	m.topic.mu.Lock()
	defer m.topic.mu.Unlock()
	m.group.members = slices.DeleteFunc(m.group.members, func(other *member) bool { return other == m })
	for p := range int32(len(m.topic.logs)) {
		if m.group.owners[p] == m {
			delete(m.group.owners, p)
		}
	}
	m.next = nil
}

func (m *member) Commit(_ context.Context, progress []feed.Progress) error {
	m.topic.mu.Lock()
	defer m.topic.mu.Unlock()
	if m.topic.down {
		return errDown
	}
	for _, p := range progress {
		if m.group.owners[p.Partition.Number] != m || p.TopicID != fmt.Sprint(m.topic.generation) {
			return fmt.Errorf("partition %v isn't assigned to this member", p.Partition)
		}
		m.group.committed[p.Partition.Number] = p.Offset + 1
	}
	return nil
}

func (m *member) SetPaused(p feed.Partition, paused bool) {
	m.topic.mu.Lock()
	defer m.topic.mu.Unlock()
	m.paused[p.Number] = paused
}
