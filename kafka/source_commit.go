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
	// maxOriginBytes limits the copies of the origin in one request. A broker writes the request as one batch, which
	// message.max.bytes limits to 1 MB by default.
	maxOriginBytes = 256 << 10
)

// memory has the origin that a member knows. It outlasts sessions, so that a failed commit doesn't move a start.
type memory struct {
	mu     sync.Mutex
	origin origin
}

func (m *memory) load() origin { return m.update(func(o origin) origin { return o }) }

func (m *memory) update(change func(origin) origin) origin {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.origin = change(m.origin)
	return m.origin
}

// noteMissing records that a topic doesn't exist yet, so that none of its records will count as history.
func (m *memory) noteMissing(topic string) {
	m.update(func(o origin) origin { return o.with(topic, o[topic]) })
}

// readCommits returns the group's commits in the source's topics.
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

// commitProgress commits positions after records.
func (s *session) commitProgress(ctx context.Context, progress positions) error {
	if len(s.source.memory.load().pending()) > 0 {
		commits, err := s.readCommits(ctx)
		if err != nil {
			return err
		}
		s.source.memory.update(func(o origin) origin { return o.without(positionsOf(commits)) })
	}
	return s.commit(ctx, progress, func(feed.Partition) string { return progressMark })
}

// commit commits positions, each with its mark, and with the origin while the request has room. If the origin is too large,
// commit also commits the pending positions for their owners. Those were listed before the group's first commit, so they skip
// no later record.
func (s *session) commit(ctx context.Context, own positions, markOf func(feed.Partition) string) error {
	known, all := s.source.memory.load().without(own), own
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
		s.source.memory.update(func(o origin) origin { return o.without(all) })
	}
	return err
}

// exceedsMetadataLimit reports whether the metadata of one partition, or of the whole request, has exceeded a limit.
func exceedsMetadataLimit(err error) bool {
	return errors.Is(err, kerr.OffsetMetadataTooLarge) || errors.Is(err, kerr.InvalidCommitOffsetSize)
}

// sendCommit returns the first error of the request or of a partition.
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
