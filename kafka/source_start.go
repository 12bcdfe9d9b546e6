package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/feed"
)

// startTimeout limits the requests with which an assignment begins.
const startTimeout = 20 * time.Second

// assignment has the offsets at which the client is to read its new partitions.
type assignment = map[string]map[int32]kgo.Offset

// adjuster is the function of kgo.AdjustFetchOffsetsFn.
type adjuster = func(context.Context, assignment) (assignment, error)

// beforeUsers returns [session.begin], followed by the adjuster in the user's options. A partition whose start neither of
// them has decided is stopped, and the client doesn't read it. After an error, the client joins the group again.
func (s *session) beforeUsers() adjuster {
	users, _ := optionValue(s.source.cfg.Brokers, s.source.cfg.Client, kgo.AdjustFetchOffsetsFn).(adjuster)
	return func(ctx context.Context, assigned assignment) (assignment, error) {
		s.opened.Wait()
		unknown, err := s.begin(ctx, assigned)
		if err == nil && users != nil {
			assigned, err = users(ctx, assigned)
		}
		if err != nil {
			return nil, err
		}
		for p, cause := range unknown {
			if assigned[p.Topic][p.Number] == s.startRule().Offset {
				delete(assigned[p.Topic], p.Number)
				s.undecided.add(p, cause)
			}
		}
		return assigned, nil
	}
}

func (s *session) startRule() startRule {
	start, _ := s.client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	return startRule{start}
}

// beginning is the work with which an assignment begins.
type beginning struct {
	*session
	rule    startRule
	known   origin
	commits kadm.OffsetResponses

	starts  positions                // of assigned partitions without a commit
	unknown map[feed.Partition]error // the other assigned partitions without a commit
}

// begin sets and commits the starting positions of the assigned partitions that have no commit, before any record is fetched.
// Otherwise each owner would apply a start such as "the end" anew. begin returns the partitions whose start it can't tell.
func (s *session) begin(ctx context.Context, assigned assignment) (map[feed.Partition]error, error) {
	if len(assigned) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	topics, err := readTopics(ctx, s.client, s.source.cfg.Topics)
	if err != nil {
		return nil, fmt.Errorf("read the metadata of the topics: %w", err)
	}
	b := &beginning{session: s, rule: s.startRule(), starts: positions{}, unknown: map[feed.Partition]error{}}
	if err := b.findOrigin(ctx, topics); err != nil {
		return nil, err
	}
	for _, topic := range slices.Sorted(maps.Keys(assigned)) {
		if err := b.findStarts(ctx, topic, assigned[topic]); err != nil {
			return nil, fmt.Errorf("find the starting positions in topic %s: %w", topic, err)
		}
		s.ids.LoadOrStore(topic, topics[topic].id)
	}
	if err := b.store(ctx, assigned); err != nil {
		return nil, fmt.Errorf("commit the starting positions: %w", err)
	}
	return b.unknown, nil
}

// findOrigin learns the group's origin, and adds the topics that it lacks. It reads the commits again afterwards, so that
// a slow member adopts the earlier positions of a member that has begun meanwhile.
func (b *beginning) findOrigin(ctx context.Context, topics map[string]topicState) error {
	lacking, err := b.learn(ctx, topics)
	if err != nil || len(lacking) == 0 {
		return err
	}
	for _, topic := range lacking {
		state := topics[topic.name]
		t := topicOrigin{id: state.shortID(), partitions: partitionsAtMost(b.commits[topic.name], state.partitions)}
		if t.pending, err = b.listStarts(ctx, topic, t.partitions); err != nil {
			return fmt.Errorf("list the offsets of topic %s: %w", topic.name, err)
		}
		b.source.memory.update(func(o origin) origin { return o.with(topic.name, t) })
	}
	_, err = b.learn(ctx, topics)
	return err
}

func (b *beginning) learn(ctx context.Context, topics map[string]topicState) (lacking []unrecorded, err error) {
	if b.commits, err = b.readCommits(ctx); err != nil {
		return nil, err
	}
	b.known = b.source.memory.update(func(o origin) (next origin) {
		next, lacking = o.learn(topics, b.commits)
		return next
	})
	return lacking, nil
}

// listStarts returns the starts of a topic's partitions without a commit. It leaves out those that it can't tell, and all
// if every member can tell them at any time.
func (b *beginning) listStarts(ctx context.Context, topic unrecorded, partitions int32) (map[int32]kgo.EpochOffset, error) {
	log, committed := topicLog{client: b.client, topic: topic.name}, positionsOf(b.commits)
	for n := range partitions {
		if !committed.has(topic.name, n) {
			log.partitions = append(log.partitions, n)
		}
	}
	if len(log.partitions) == 0 || b.rule.atFirstRecord() || b.rule.needsCommit() {
		return nil, nil
	}
	all, err := log.bounds(ctx, b.rule)
	applies := !topic.begun
	if err == nil && topic.begun {
		applies, err = b.hasReadPastStartTime(ctx)
	}
	starts := map[int32]kgo.EpochOffset{}
	for n, partition := range all {
		if applies || partition.skipsNothing() {
			starts[n] = partition.at(partition.start)
		}
	}
	return starts, err
}

// findStarts sorts a topic's assigned partitions without a commit into starts and unknown.
func (b *beginning) findStarts(ctx context.Context, topic string, assigned map[int32]kgo.Offset) error {
	t, known := b.known[topic]
	log := topicLog{client: b.client, topic: topic}
	for n, offset := range assigned {
		c, found := b.commits.Lookup(topic, n)
		committed := found && c.At >= 0
		b.unread.Store(feed.Partition{Topic: topic, Number: n}, !committed || strings.HasPrefix(c.Metadata, startMark))
		switch at, pending := t.pending[n]; {
		case offset != b.rule.Offset || b.rule.needsCommit():
		case committed: // since the client has asked
			assigned[n] = kgo.NewOffset().At(c.At).WithEpoch(c.LeaderEpoch)
		case pending:
			b.starts.set(topic, n, at)
		default:
			log.partitions = append(log.partitions, n)
		}
	}
	if len(log.partitions) == 0 {
		return nil
	}
	if !known {
		return fmt.Errorf("the broker doesn't describe topic %s yet", topic)
	}
	return b.inferStarts(ctx, log, t.partitions)
}

// inferStarts decides about partitions without a recorded start. Those below a number may have history.
func (b *beginning) inferStarts(ctx context.Context, log topicLog, withHistory int32) error {
	all, err := log.bounds(ctx, b.rule)
	if err != nil {
		return err
	}
	for n, partition := range all {
		p := feed.Partition{Topic: log.topic, Number: n}
		switch chosen, ok := b.source.cfg.StartOffsets[p.String()]; {
		case n >= withHistory || partition.skipsNothing():
			b.starts.set(p.Topic, n, partition.at(partition.first))
		case ok && partition.first <= chosen && chosen <= partition.end:
			b.starts.set(p.Topic, n, partition.at(chosen))
		default:
			b.unknown[p] = fmt.Errorf("group %s has no offset here, and the feed can't tell history from unread records: choose a start "+
				"from %d (read all records) to %d (skip all records), and deploy it as SourceConfig.StartOffsets[%q], "+
				"or stop the group and reset this offset", b.source.cfg.Group, partition.first, partition.end, p)
		}
	}
	return nil
}

// hasReadPastStartTime reports whether the start is a time, and the group has read a record of that time or later. Otherwise
// the time may be the start of this process, and records that were written while the group was down would precede it.
// Only progress from before the origin was recorded counts, because this process soon reads past its own start.
func (b *beginning) hasReadPastStartTime(ctx context.Context) (bool, error) {
	if !b.rule.atTime() {
		return false, nil
	}
	for topic, committed := range positionsOf(b.commits) {
		all, err := topicLog{b.client, topic, slices.Sorted(maps.Keys(committed))}.bounds(ctx, b.rule)
		if err != nil {
			return false, err
		}
		for n, partition := range all {
			if committed[n].Offset > partition.start {
				return true, nil
			}
		}
	}
	return false, nil
}

// store commits the starts, and enters them in the assignment. It repeats the commits that lack the present origin, so
// that a group without traffic also knows which partitions and topics are added later.
func (b *beginning) store(ctx context.Context, assigned assignment) error {
	due, text := positions{}, b.known.without(b.starts).encode()
	markOf := func(p feed.Partition) string {
		if unread, _ := b.unread.Load(p); unread == true {
			return startMark
		}
		return progressMark
	}
	for topic, partitions := range assigned {
		for n := range partitions {
			c, found := b.commits.Lookup(topic, n)
			switch at, starts := b.starts[topic][n]; {
			case starts:
				due.set(topic, n, at)
				partitions[n] = kgo.NewOffset().At(at.Offset).WithEpoch(at.Epoch)
			case found && c.At >= 0 && !b.rule.atFirstRecord() && c.Metadata != markOf(feed.Partition{Topic: topic, Number: n})+text:
				due.set(topic, n, kgo.EpochOffset{Epoch: c.LeaderEpoch, Offset: c.At})
			}
		}
	}
	err := b.commit(ctx, due, markOf)
	if len(b.starts) > 0 {
		return err
	}
	return nil // reading doesn't depend on repeated commits, and the next progress stores the origin too
}
