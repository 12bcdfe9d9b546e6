package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/feed"
)

const (
	// probeEvery is the interval between requests for the partitions' end offsets. These requests
	// also detect outages, which franz-go hides by retrying silently.
	probeEvery   = 2 * time.Second
	probeTimeout = 5 * time.Second
	// fetchFaultFor is how long a fetch error keeps being reported to the feed. The error has to
	// expire, because franz-go doesn't report when fetching works again.
	fetchFaultFor = 10 * time.Second
	leaveTimeout  = 2 * time.Second
)

// session is the state of one call of [Source.Run]. Each session has its own Kafka client.
type session struct {
	source *Source
	sink   feed.Sink
	dial   lastConnect
	client *kgo.Client
	// opened is done once the field client is set. The client's callbacks can start before that, so
	// a callback that uses the field must wait.
	opened sync.WaitGroup
	end    context.CancelCauseFunc
	// ids maps each topic's name to the Kafka topic id that it had when this session was first
	// assigned one of its partitions. A different id later shows that the topic was re-created.
	ids sync.Map
	// unread maps each assigned feed.Partition to a bool, which is true if the group had committed
	// no progress in that partition when it was assigned. The value is reported as
	// feed.Fetch.Unread.
	unread sync.Map

	undecided *undecided

	mu         sync.Mutex
	abandoned  bool // a topic was deleted, so no more offsets may be committed
	groupFault error
	fetchFault error
	fetchSince time.Time
}

func (s *session) run(ctx context.Context) error {
	cfg := s.source.cfg
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	polling, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.end = stop
	s.opened.Add(1)
	client, err := kgo.NewClient(append(cfg.userOptions(),
		kgo.WithContext(life), kgo.WithHooks(&s.dial), kgo.ConsumerGroup(cfg.Group), kgo.ConsumeTopics(cfg.Topics...), kgo.DisableAutoCommit(),
		kgo.KeepControlRecords(),   // otherwise a final transaction marker would count as lag forever
		kgo.BlockRebalanceOnPoll(), // so that no fetch of an earlier assignment is delivered to a later one
		kgo.OnPartitionsAssigned(s.assigned), kgo.OnPartitionsRevoked(s.revoked), kgo.OnPartitionsLost(s.lost),
		kgo.AdjustFetchOffsetsFn(s.offsetAdjuster()),
	)...)
	s.client = client
	s.opened.Done()
	if err != nil {
		return err
	}
	s.source.session.Store(s)
	probing, endProbes := context.WithCancel(ctx)
	var probes sync.WaitGroup
	probes.Go(func() { s.keepProbing(probing, client) })
	probes.Go(func() { s.undecided.keepStopped(probing) })
	defer func() {
		endProbes()
		probes.Wait()
		client.AllowRebalance()
		leaving, cancel := context.WithTimeout(life, leaveTimeout)
		defer cancel()
		_ = client.LeaveGroupContext(leaving) // if this fails, the broker notices after the session timeout
		end()
		client.Close()
	}()
	for err == nil && polling.Err() == nil {
		err = s.deliver(polling, client.PollFetches(polling), isolationLevel(client))
		client.AllowRebalance()
	}
	if ctx.Err() == nil {
		return cmp.Or(err, context.Cause(polling))
	}
	return err
}

// abandon makes the current call of [Source.Run] return cause, without the commit that normally
// precedes giving up the partitions. It is used when a topic was re-created, because the old
// offsets would skip records of the new topic.
func (s *session) abandon(cause error) {
	s.mu.Lock()
	s.abandoned = true
	s.mu.Unlock()
	s.end(cause)
}

func partitionsOf(byTopic map[string][]int32) (all []feed.Partition) {
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		for _, n := range slices.Sorted(slices.Values(byTopic[topic])) {
			all = append(all, feed.Partition{Topic: topic, Number: n})
		}
	}
	return all
}

func (s *session) assigned(_ context.Context, client *kgo.Client, partitions map[string][]int32) {
	s.mu.Lock()
	s.groupFault = nil
	s.mu.Unlock()
	client.ResumeFetchPartitions(partitions)
	s.sink.Assign(partitionsOf(partitions)...)
}

func (s *session) revoked(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	s.undecided.remove(partitionsOf(partitions))
	s.mu.Lock()
	abandoned := s.abandoned
	s.mu.Unlock()
	// Revoke would commit the progress, which may refer to a deleted topic. Lose doesn't commit.
	if abandoned {
		s.sink.Lose(partitionsOf(partitions)...)
	} else {
		s.sink.Revoke(partitionsOf(partitions)...)
	}
}

func (s *session) lost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	s.undecided.remove(partitionsOf(partitions))
	s.sink.Lose(partitionsOf(partitions)...)
}

// deliver passes the records in fetches to the feed. It returns an error if the client must be
// replaced, as after the deletion of a topic.
func (s *session) deliver(ctx context.Context, fetches kgo.Fetches, isolation int8) error {
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				id := feed.Partition{Topic: topic.Topic, Number: p.Partition}
				if ctx.Err() != nil {
					return nil
				}
				if len(p.Records) > 0 {
					f := newFetch(id, topic.TopicID, p, isolation)
					unread, _ := s.unread.Load(id)
					f.Unread = unread == true
					s.sink.Deliver(f)
				}
				if err := s.fetchFailed(id, p.Err); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func newFetch(id feed.Partition, topicID [16]byte, p *kgo.FetchPartition, isolation int8) feed.Fetch {
	f := feed.Fetch{Partition: id, End: readableEnd(p, isolation), Records: make([]feed.Record, len(p.Records))}
	if topicID != [16]byte{} {
		f.TopicID = string(topicID[:])
	}
	for i, r := range p.Records {
		f.Records[i] = feed.Record{Partition: id, Offset: r.Offset, Epoch: r.LeaderEpoch, Control: r.Attrs.IsControl(), Key: r.Key, Value: r.Value, Time: r.Timestamp}
		if len(r.Headers) > 0 {
			headers := make([]feed.Header, len(r.Headers))
			for k, h := range r.Headers {
				headers[k] = feed.Header(h)
			}
			f.Records[i].Headers = headers
		}
	}
	return f
}

func (s *session) fetchFailed(id feed.Partition, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, kerr.OffsetOutOfRange) {
		s.sink.Fail(id, fmt.Errorf("unread records were deleted, or the log is shorter than the group's offset: reset the offset of group %s, "+
			"or choose where to continue with kgo.ConsumeResetOffset: %w", s.source.cfg.Group, err))
		return nil
	}
	if _, truncated := errors.AsType[*kgo.ErrDataLoss](err); truncated {
		s.sink.System().Log().Error().Str("topic", id.Topic).Int32("partition", id.Number).Err(err).Msg("the broker has lost records; reading continues with the records that replace them")
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ofGroup := errors.AsType[*kgo.ErrGroupSession](err)
	switch {
	case errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kgo.ErrClientClosed):
		s.abandoned = true
		return fmt.Errorf("topic %s was deleted: %w", id.Topic, err)
	case ofGroup:
		s.groupFault = fmt.Errorf("group %s: %w", s.source.cfg.Group, err)
	default:
		s.fetchFault, s.fetchSince = fmt.Errorf("partition %v: %w", id, err), time.Now()
	}
	return nil
}

func (s *session) keepProbing(ctx context.Context, client *kgo.Client) {
	for {
		err := s.probe(ctx, client)
		if ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		if time.Since(s.fetchSince) > fetchFaultFor {
			s.fetchFault = nil
		}
		err = cmp.Or(err, s.groupFault, s.fetchFault)
		s.mu.Unlock()
		s.sink.Report(err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeEvery):
		}
	}
}

// probe fetches the end offsets of all partitions and passes them to the feed. It returns an error
// if the brokers or a topic are unavailable.
func (s *session) probe(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	ends, err := listReadableEnds(ctx, client, s.source.cfg.Topics)
	if dial := s.dial.err.Load(); err != nil && dial != nil {
		err = *dial
	}
	if err != nil {
		err = fmt.Errorf("brokers %v: %w", splitBrokers(s.source.cfg.Brokers), err)
	}
	for _, topic := range s.source.cfg.Topics {
		if len(ends[topic]) == 0 && err == nil {
			err = fmt.Errorf("topic %s: %w", topic, kerr.UnknownTopicOrPartition)
		}
		if whole := ends[topic][-1]; errors.Is(whole.Err, kerr.UnknownTopicOrPartition) {
			s.source.originCache.noteMissing(topic)
		}
		for _, end := range ends[topic] {
			if end.Err == nil {
				s.sink.Deliver(feed.Fetch{Partition: feed.Partition{Topic: topic, Number: end.Partition}, End: end.Offset})
			} else if err == nil {
				err = fmt.Errorf("topic %s: %w", topic, end.Err)
			}
		}
	}
	return err
}
