package kafka

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-go/troupe/feed"
)

// startMark begins the metadata of a commit that stores a starting position. The number of partitions that the topic had when
// the group began follows.
const startMark = "troupe-start "

// startTimeout limits the requests with which an assignment begins.
const startTimeout = 20 * time.Second

// adjuster is the function of kgo.AdjustFetchOffsetsFn.
type adjuster = func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error)

// beforeUsers returns [session.begin], followed by the adjuster in the user's options.
func (s *session) beforeUsers() adjuster {
	users, _ := optionValue(s.source.cfg.Brokers, s.source.cfg.Client, kgo.AdjustFetchOffsetsFn).(adjuster)
	return func(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		assigned, err := s.begin(ctx, assigned)
		if err != nil || users == nil {
			return assigned, err
		}
		return users(ctx, assigned)
	}
}

// begin commits the starting positions of the assigned partitions that have no commit, before any record is fetched. Otherwise each
// owner would apply a start such as "the end" anew. After an error, the client joins the group again.
func (s *session) begin(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	if len(assigned) == 0 {
		return assigned, nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	s.opened.Wait()
	ids, err := s.source.topicIDs(ctx, s.client)
	if err != nil {
		return nil, fmt.Errorf("read the ids of the topics: %w", err)
	}
	commits, err := kadm.NewClient(s.client).FetchOffsets(ctx, s.source.cfg.Group)
	if err != nil {
		return nil, fmt.Errorf("read the group's offsets: %w", err)
	}
	for _, topic := range slices.Sorted(maps.Keys(assigned)) {
		if err := s.beginTopic(ctx, topic, assigned[topic], commits[topic]); err != nil {
			return nil, fmt.Errorf("commit the starting position in topic %s: %w", topic, err)
		}
		s.source.begun.Store(topic, true)
		s.ids.LoadOrStore(topic, ids[topic])
	}
	return assigned, nil
}

func (s *session) beginTopic(ctx context.Context, topic string, assigned map[int32]kgo.Offset, commits map[int32]kadm.OffsetResponse) error {
	start, _ := s.client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	var fresh []int32
	for n, offset := range assigned {
		c, found := commits[n]
		uncommitted := offset == start && (!found || c.At < 0)
		s.unread.Store(feed.Partition{Topic: topic, Number: n}, uncommitted || strings.HasPrefix(c.Metadata, startMark))
		if uncommitted && start != start.AtCommitted() {
			fresh = append(fresh, n)
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	log, err := readBounds(ctx, kadm.NewClient(s.client), topic)
	if err != nil {
		return err
	}
	original := originalPartitions(commits, len(log.ends))
	if _, again := s.source.begun.Load(topic); again { // the topic is new, or the group's offsets were deleted
		original = 0
	}
	positions := map[int32]kgo.EpochOffset{}
	for _, n := range fresh {
		from := start
		if int(n) >= original { // all its records were written after the group had begun
			from = kgo.NewOffset().AtStart()
		}
		at, err := log.resolve(ctx, n, from)
		if err != nil {
			return fmt.Errorf("partition %d: %w", n, err)
		}
		positions[n], assigned[n] = kgo.EpochOffset{Epoch: -1, Offset: at}, kgo.NewOffset().At(at)
	}
	return commit(withMetadata(ctx, startMark+strconv.Itoa(original)), s.client, map[string]map[int32]kgo.EpochOffset{topic: positions})
}

// originalPartitions returns how many of a topic's first partitions begin at the configured start. Members that begin together
// see at most each other's starting positions.
func originalPartitions(commits map[int32]kadm.OffsetResponse, partitions int) int {
	for _, c := range commits {
		if c.At < 0 {
			continue
		}
		count, marked := strings.CutPrefix(c.Metadata, startMark)
		n, err := strconv.Atoi(count)
		if !marked || err != nil {
			return 0
		}
		partitions = min(partitions, n)
	}
	return partitions
}

func withMetadata(ctx context.Context, metadata string) context.Context {
	return kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for _, topic := range request.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].Metadata = &metadata
			}
		}
		return nil
	})
}

// bounds has the first offsets of a topic's partitions, and the offsets after their last committed records.
type bounds struct {
	admin        *kadm.Client
	topic        string
	starts, ends map[int32]kadm.ListedOffset
}

func readBounds(ctx context.Context, admin *kadm.Client, topic string) (bounds, error) {
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return bounds{}, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic)
	return bounds{admin, topic, starts[topic], ends[topic]}, err
}

// resolve returns the offset that a start means in a partition, by the rules of kgo.ConsumeStartOffset.
func (b bounds) resolve(ctx context.Context, n int32, start kgo.Offset) (int64, error) {
	var spec struct { // JSON is the only way to read these fields
		At, Relative int64
		Lookback     string
	}
	encoded, err := start.MarshalJSON()
	if err = cmp.Or(err, json.Unmarshal(encoded, &spec)); err != nil {
		return 0, err
	}
	first, firstErr := listed(b.starts, n)
	end, endErr := listed(b.ends, n)
	if err := cmp.Or(firstErr, endErr); err != nil {
		return 0, err
	}
	at := spec.At
	switch {
	case spec.Lookback != "":
		at, err = b.lookBack(ctx, n, spec.Lookback)
	case start == start.AfterMilli(at):
		at, err = b.after(ctx, n, at)
	case start == start.AtStart():
		at = first.Offset
	case start == start.AtEnd():
		at = end.Offset
	}
	return max(first.Offset, min(at+spec.Relative, end.Offset)), err
}

// after returns the first offset with a timestamp of milli or later, or the end.
func (b bounds) after(ctx context.Context, n int32, milli int64) (int64, error) {
	all, err := b.admin.ListOffsetsAfterMilli(ctx, milli, b.topic)
	found, missing := listed(all[b.topic], n)
	return found.Offset, cmp.Or(err, missing)
}

// lookBack returns the first offset within a duration before the newest record.
func (b bounds) lookBack(ctx context.Context, n int32, duration string) (int64, error) {
	d, malformed := time.ParseDuration(duration)
	all, err := b.admin.ListMaxTimestampOffsets(ctx, b.topic)
	newest, missing := listed(all[b.topic], n)
	if err := cmp.Or(malformed, err, missing); err != nil {
		return 0, err
	}
	return b.after(ctx, n, max(0, newest.Timestamp-d.Milliseconds()))
}

func listed(offsets map[int32]kadm.ListedOffset, n int32) (kadm.ListedOffset, error) {
	o, ok := offsets[n]
	if !ok {
		return o, errors.New("the broker doesn't list the partition yet")
	}
	return o, o.Err
}
