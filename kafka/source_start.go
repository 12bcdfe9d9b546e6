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

// startTimeout limits the time for finding and committing the starting offsets of newly assigned
// partitions.
const startTimeout = 20 * time.Second

// assignment holds the offsets at which the client starts to read its newly assigned partitions, by
// topic and partition.
type assignment = map[string]map[int32]kgo.Offset

// adjuster is the callback type of kgo.AdjustFetchOffsetsFn. It can change the offsets of newly
// assigned partitions before they are fetched.
type adjuster = func(context.Context, assignment) (assignment, error)

// offsetAdjuster returns the callback that sets the offsets of newly assigned partitions. The
// callback runs [session.begin], and then the user's own kgo.AdjustFetchOffsetsFn, if any. If
// neither has chosen an offset for a partition, that partition is stopped and isn't fetched. If the
// callback fails, the client rejoins the group.
func (s *session) offsetAdjuster() adjuster {
	userAdjuster, _ := optionValue(s.source.cfg.Brokers, s.source.cfg.Client, kgo.AdjustFetchOffsetsFn).(adjuster)
	return func(ctx context.Context, assigned assignment) (assignment, error) {
		s.opened.Wait()
		resolved, err := s.begin(ctx, assigned)
		if err == nil && userAdjuster != nil {
			assigned, err = userAdjuster(ctx, assigned)
		}
		if err != nil {
			return nil, err
		}
		for p, cause := range resolved.unknown {
			if assigned[p.Topic][p.Number] == s.startRule().Offset {
				delete(assigned[p.Topic], p.Number)
				s.undecided.add(p, cause)
			}
		}
		resolved.report(assigned)
		return assigned, nil
	}
}

func (s *session) startRule() startRule {
	start, _ := s.client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	return startRule{start}
}

// startResolver holds the state of one call of [session.begin], which determines the starting
// offsets of newly assigned partitions.
type startResolver struct {
	*session
	rule    startRule
	known   origin
	commits kadm.OffsetResponses

	starts  positions                // offsets chosen for assigned partitions that have no commit
	unknown map[feed.Partition]error // error for each partition whose start can't be determined
	// fromConfig holds the partitions whose start an operator has chosen in SourceConfig.StartOffsets.
	fromConfig map[feed.Partition]bool
}

// begin chooses starting offsets for the partitions in assigned that have no commit, stores them in
// assigned, and commits them before any record is fetched. Otherwise each new owner of a partition
// would evaluate a rule such as "start at the end" again, and skip records. The result lists
// the partitions whose start can't be determined.
func (s *session) begin(ctx context.Context, assigned assignment) (*startResolver, error) {
	b := &startResolver{
		session: s, rule: s.startRule(), starts: positions{}, unknown: map[feed.Partition]error{}, fromConfig: map[feed.Partition]bool{},
	}
	if len(assigned) == 0 {
		return b, nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	topics, err := readTopics(ctx, s.client, s.source.cfg.Topics)
	if err != nil {
		return nil, fmt.Errorf("read the metadata of the topics: %w", err)
	}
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
	return b, nil
}

// report tells the feed where each partition in assigned begins, so that it notices if the group has
// lost its offsets and would skip records.
func (b *startResolver) report(assigned assignment) {
	for topic, partitions := range assigned {
		for n, offset := range partitions {
			p := feed.Partition{Topic: topic, Number: n}
			// The user's own callback may have chosen a rule instead of an exact offset.
			if at := offset.EpochOffset().Offset; at >= 0 && !(startRule{offset}).atTime() {
				unread, _ := b.unread.Load(p)
				b.sink.Begin(p, at, unread == true && !b.fromConfig[p])
			}
		}
	}
}

// findOrigin loads the consumer group's recorded starting offsets (its [origin]) into b.known, and
// computes them for topics that have none. After computing any, it reads the commits again, so that
// a slow member adopts earlier offsets that another member has committed in the meantime.
func (b *startResolver) findOrigin(ctx context.Context, topics map[string]topicState) error {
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
		b.source.originCache.update(func(o origin) origin { return o.with(topic.name, t) })
	}
	_, err = b.learn(ctx, topics)
	return err
}

func (b *startResolver) learn(ctx context.Context, topics map[string]topicState) (lacking []unrecorded, err error) {
	if b.commits, err = b.readCommits(ctx); err != nil {
		return nil, err
	}
	b.known = b.source.originCache.update(func(o origin) (next origin) {
		next, lacking = o.learn(topics, b.commits)
		return next
	})
	return lacking, nil
}

// listStarts returns the starting offsets to record for the partitions of topic that have no
// commit. It omits partitions whose start can't be determined. It returns nil if the start rule
// gives the same result whenever it is evaluated, as "oldest record" does.
func (b *startResolver) listStarts(ctx context.Context, topic unrecorded, partitions int32) (map[int32]kgo.EpochOffset, error) {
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

// findStarts determines where to start in each assigned partition of topic that has no commit. It
// adds the offset to b.starts, or an error to b.unknown if the start can't be determined.
func (b *startResolver) findStarts(ctx context.Context, topic string, assigned map[int32]kgo.Offset) error {
	t, known := b.known[topic]
	log := topicLog{client: b.client, topic: topic}
	for n, offset := range assigned {
		c, found := b.commits.Lookup(topic, n)
		committed := found && c.At >= 0
		b.unread.Store(feed.Partition{Topic: topic, Number: n}, !committed || strings.HasPrefix(c.Metadata, startMark))
		switch at, pending := t.pending[n]; {
		case offset != b.rule.Offset || b.rule.needsCommit():
		case committed: // committed after the client fetched the group's offsets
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

// inferStarts chooses starting offsets for the partitions in log, which have neither a commit nor a
// recorded start. Partitions numbered withHistory or higher were added after the group first read
// the topic, so they start at their first record. So does a partition in which the start rule skips
// nothing. Any other partition needs an entry in SourceConfig.StartOffsets, or is added to
// b.unknown.
func (b *startResolver) inferStarts(ctx context.Context, log topicLog, withHistory int32) error {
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
			b.fromConfig[p] = true
		default:
			b.unknown[p] = fmt.Errorf("group %s has no offset here, and the feed can't tell history from unread records: choose a start "+
				"from %d (read all records) to %d (skip all records), and deploy it as SourceConfig.StartOffsets[%q], "+
				"or stop the group and reset this offset", b.source.cfg.Group, partition.first, partition.end, p)
		}
	}
	return nil
}

// hasReadPastStartTime reports whether the source is configured to start at a timestamp, and the
// consumer group has already read a record with that timestamp or a later one.
//
// Only then is it safe to start partitions of an existing group at the timestamp. A timestamp that
// the group hasn't reached might simply be the time at which this process started. Starting there
// would skip the records that were written while the group was down.
//
// Call it before the group's starting offsets (its [origin]) are recorded. After that, this process
// soon reads past its own start time, and a true result proves nothing.
func (b *startResolver) hasReadPastStartTime(ctx context.Context) (bool, error) {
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

// store commits the offsets in b.starts and copies them into assigned. It also recommits existing
// offsets whose metadata lacks the current [origin], so that even a group without traffic can later
// recognise added partitions and topics.
func (b *startResolver) store(ctx context.Context, assigned assignment) error {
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
	return nil // a failed recommit is harmless: the next commit also stores the origin
}
