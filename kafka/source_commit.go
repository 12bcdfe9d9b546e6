package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-go/troupe/feed"
)

const (
	// metadataMax is the default of the brokers' offset.metadata.max.bytes.
	metadataMax = 4096
	// maxOriginBytes limits the total size of the copies of the encoded [origin] in one commit
	// request, where each partition can carry a copy. A broker stores the request as one batch,
	// which message.max.bytes limits to 1 MB by default.
	maxOriginBytes = 256 << 10
)

// originCache holds this source's copy of the consumer group's [origin], which records the starting
// offsets of partitions. It outlives each call of Run, so that a retry after a failed commit
// doesn't choose later starting offsets.
type originCache struct {
	mu     sync.Mutex
	origin origin
}

func (m *originCache) load() origin { return m.update(func(o origin) origin { return o }) }

func (m *originCache) update(change func(origin) origin) origin {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.origin = change(m.origin)
	return m.origin
}

// noteMissing records that topic doesn't exist yet. Once the topic is created, all its partitions
// are read from their first record, instead of from the configured start.
func (m *originCache) noteMissing(topic string) {
	m.update(func(o origin) origin { return o.with(topic, o[topic]) })
}

// readCommits fetches the consumer group's committed offsets for the source's topics.
func (s *session) readCommits(ctx context.Context) (kadm.OffsetResponses, error) {
	commits, err := kadm.NewClient(s.client).FetchOffsets(ctx, s.source.cfg.Group)
	maps.DeleteFunc(commits, func(topic string, _ map[int32]kadm.OffsetResponse) bool {
		return !slices.Contains(s.source.cfg.Topics, topic)
	})
	if err = cmp.Or(err, commits.Error()); err != nil {
		return nil, fmt.Errorf("read the group's offsets: %w", err)
	}
	return commits, nil
}

// commitProgress commits the offsets in progress, which the feed has reached by processing records.
// It first drops the cached starting offsets of partitions that have a commit by now.
func (s *session) commitProgress(ctx context.Context, progress positions) error {
	if len(s.source.originCache.load().pending()) > 0 {
		commits, err := s.readCommits(ctx)
		if err != nil {
			return err
		}
		s.source.originCache.update(func(o origin) origin { return o.without(positionsOf(commits)) })
	}
	return s.commit(ctx, progress, func(feed.Partition) string { return progressMark })
}

// commit commits the offsets in own, which belong to this consumer's partitions. The metadata of
// each offset begins with the prefix that markOf returns.
//
// The metadata also stores the group's [origin], which lists the starting offsets of partitions
// that have no commit yet. A copy is appended for as many partitions as maxOriginBytes allows. If
// the origin is too large for the metadata, commit tries these fallbacks in order:
//
//   - It commits the listed starting offsets, even for partitions of other consumers, so that the
//     origin no longer has to list them. That skips no new records, because those offsets were
//     determined before the group's first commit.
//   - It commits without the origin.
func (s *session) commit(ctx context.Context, own positions, markOf func(feed.Partition) string) error {
	known, all := s.source.originCache.load().without(own), own
	send := func(text string) error {
		if len(startMark)+len(text) > metadataMax {
			return kerr.OffsetMetadataTooLarge
		}
		carriers := all.first(maxOriginBytes / max(len(text), 1))
		return sendCommit(ctx, s.client, all, func(p feed.Partition) string {
			metadata := startMark
			if own.has(p.Topic, p.Number) {
				metadata = markOf(p)
			}
			if carriers.has(p.Topic, p.Number) {
				metadata += text
			}
			return metadata
		})
	}
	err := send(known.encode())
	if exceedsMetadataLimit(err) {
		all = known.pending()
		for topic, partitions := range own {
			for n, at := range partitions {
				all.set(topic, n, at)
			}
		}
		err = send(known.without(all).encode())
	}
	if exceedsMetadataLimit(err) {
		err = send("")
	}
	if err == nil {
		s.source.originCache.update(func(o origin) origin { return o.without(all) })
	}
	return err
}

// exceedsMetadataLimit reports whether err means that an offset commit was refused because the
// metadata of one partition, or of the whole request, is too large.
func exceedsMetadataLimit(err error) bool {
	return errors.Is(err, kerr.OffsetMetadataTooLarge) || errors.Is(err, kerr.InvalidCommitOffsetSize)
}

// sendCommit sends one request that commits offsets, with the metadata that metadataOf returns for
// each partition. It returns the error of the request, or else the first error of a partition.
func sendCommit(ctx context.Context, client *kgo.Client, offsets positions, metadataOf func(feed.Partition) string) (failure error) {
	ctx = kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for _, topic := range request.Topics {
			for i, p := range topic.Partitions {
				topic.Partitions[i].Metadata = new(metadataOf(feed.Partition{Topic: topic.Topic, Number: p.Partition}))
			}
		}
		return nil
	})
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
		failure = err
		if err != nil {
			return
		}
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				failure = cmp.Or(failure, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	})
	return failure
}
