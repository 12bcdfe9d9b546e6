package kafka

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicState is a broker's metadata for one topic.
type topicState struct {
	id         string // Kafka's unique id of the topic; empty before Kafka 2.8
	partitions int32
	err        error
}

func (t topicState) missing() bool { return errors.Is(t.err, kerr.UnknownTopicOrPartition) }

// shortID returns a checksum of the topic's id, or "" if the id is unknown. The checksum
// distinguishes the topic from a deleted topic of the same name, and takes little space in commit
// metadata.
func (t topicState) shortID() string {
	if t.id == "" {
		return ""
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(t.id)))
}

// readTopics fetches the metadata of the named topics from a broker. It bypasses the client's
// cache, because the client may not notice the deletion of a topic whose partitions are paused.
func readTopics(ctx context.Context, client *kgo.Client, names []string) (map[string]topicState, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	topics := map[string]topicState{}
	for _, t := range response.Topics {
		state := topicState{partitions: int32(len(t.Partitions)), err: kerr.ErrorForCode(t.ErrorCode)}
		if t.TopicID != [16]byte{} {
			state.id = string(t.TopicID[:])
		}
		if t.Topic != nil {
			topics[*t.Topic] = state
		}
	}
	return topics, nil
}

// The timestamps with a special meaning in a ListOffsets request.
const (
	listEnd, listFirst, listNewest = -1, -2, -3
	// listNewestSince is the first version of the ListOffsets request that supports the special
	// timestamp listNewest.
	listNewestSince = 7
)

// startRule specifies where a new consumer group starts to read, such as at the oldest record, at
// the end, or at a time. It is the value of the option kgo.ConsumeStartOffset.
type startRule struct{ kgo.Offset }

func (r startRule) atFirstRecord() bool { return r.Offset == r.AtStart().Relative(0) }
func (r startRule) needsCommit() bool   { return r.Offset == r.AtCommitted() }

func (r startRule) atTime() bool {
	at := r.EpochOffset().Offset
	return at >= 0 && r.Offset == r.AfterMilli(at)
}

// bounds holds a partition's range of readable offsets at one moment, and the offset in that range
// at which a new consumer group would start.
type bounds struct {
	// first is the offset of the partition's oldest record. end is the offset after the last record
	// that the client's isolation level allows it to read.
	first, end int64
	start      int64 // offset that the configured startRule selects
	// epoch is the partition's current Kafka leader epoch, or -1 if the brokers can't validate
	// epochs. No existing record has a higher epoch, and every future leader will have a higher
	// one. By pairing this epoch with any existing offset, the client can therefore detect that the
	// log was later truncated below that offset.
	epoch int32
}

// skipsNothing reports whether the configured start selects the partition's first record. That
// start is correct no matter when the consumer group was created, because evaluating the start rule
// earlier can't have selected a later offset.
func (b bounds) skipsNothing() bool { return b.start == b.first }

func (b bounds) at(offset int64) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: b.epoch, Offset: offset}
}

// readUncommitted is the value of the isolation level kgo.ReadUncommitted in Kafka's wire protocol.
const readUncommitted = 0

func isolationLevel(client *kgo.Client) int8 {
	level, _ := client.OptValue(kgo.FetchIsolationLevel).(int8)
	return level
}

// readableEnd returns the offset after the last record that an isolation level lets a client read,
// or 0 if that is unknown.
func readableEnd(p *kgo.FetchPartition, isolation int8) int64 {
	if isolation == readUncommitted {
		return max(0, p.HighWatermark)
	}
	return max(0, p.LastStableOffset)
}

// listReadableEnds asks the brokers, for each partition of topics, for the offset after the last
// record that the client's isolation level allows it to read.
func listReadableEnds(ctx context.Context, client *kgo.Client, topics []string) (kadm.ListedOffsets, error) {
	if isolationLevel(client) == readUncommitted {
		return kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	}
	return kadm.NewClient(client).ListCommittedOffsets(ctx, topics...)
}

// topicLog queries the brokers for offsets in selected partitions of one topic.
type topicLog struct {
	client     *kgo.Client
	topic      string
	partitions []int32
}

type listing = map[int32]kmsg.ListOffsetsResponseTopicPartition

// bounds returns, by partition number, the range of readable offsets and the starting offset that
// rule selects at this moment. It interprets rule as kgo.ConsumeStartOffset does.
func (l topicLog) bounds(ctx context.Context, rule startRule) (map[int32]bounds, error) {
	var spec struct { // JSON is the only way to read these fields
		At, Relative int64
		Lookback     string
	}
	encoded, err := rule.MarshalJSON()
	if err = cmp.Or(err, json.Unmarshal(encoded, &spec)); err != nil {
		return nil, err
	}
	firsts, _, firstErr := l.list(ctx, func(int32) int64 { return listFirst })
	ends, _, endErr := l.list(ctx, func(int32) int64 { return listEnd })
	validates, versionErr := validatesEpochs(ctx, l.client)
	if err := cmp.Or(firstErr, endErr, versionErr); err != nil {
		return nil, err
	}
	var found listing // stays nil for an exact offset
	switch {
	case spec.Lookback != "":
		found, err = l.lookBack(ctx, spec.Lookback)
	case rule.atTime():
		found, _, err = l.list(ctx, func(int32) int64 { return spec.At })
	case rule.Offset == rule.AtEnd():
		found = ends
	case spec.At < 0:
		found = firsts
	}
	all := map[int32]bounds{}
	for _, n := range l.partitions {
		b := bounds{first: firsts[n].Offset, end: ends[n].Offset, start: spec.At, epoch: -1}
		if found != nil {
			b.start = found[n].Offset
		}
		if b.start < 0 { // no record has the requested timestamp or a later one
			b.start = b.end
		}
		b.start = max(b.first, min(b.start+spec.Relative, b.end))
		if validates {
			b.epoch = ends[n].LeaderEpoch
		}
		all[n] = b
	}
	return all, err
}

// lookBack returns, for each partition, the offset of the first record that is at most duration
// older than the partition's newest record. If the brokers are too old to report the newest record,
// duration is measured back from the current time.
func (l topicLog) lookBack(ctx context.Context, duration string) (listing, error) {
	d, err := time.ParseDuration(duration)
	if err != nil {
		return nil, err
	}
	newest, version, err := l.list(ctx, func(int32) int64 { return listNewest })
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		return nil, err
	}
	supported, now := err == nil && version >= listNewestSince, time.Now().UnixMilli()
	found, _, err := l.list(ctx, func(n int32) int64 {
		from := now
		if supported {
			from = newest[n].Timestamp
		}
		return max(0, from-d.Milliseconds())
	})
	return found, err
}

// list returns the first readable offset of each partition at or after a timestamp, and the version
// of the response.
func (l topicLog) list(ctx context.Context, timestamp func(n int32) int64) (listing, int16, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: l.topic}
	for _, n := range l.partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = n, timestamp(n)
		asked.Partitions = append(asked.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel, request.Topics = isolationLevel(l.client), []kmsg.ListOffsetsRequestTopic{asked}
	response, err := request.RequestWith(ctx, l.client)
	if err != nil {
		return nil, 0, err
	}
	found := listing{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			found[p.Partition] = p
		}
	}
	for _, n := range l.partitions {
		p, ok := found[n]
		if !ok {
			return nil, 0, fmt.Errorf("the broker doesn't list partition %d yet", n)
		}
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return nil, 0, fmt.Errorf("partition %d: %w", n, err)
		}
	}
	return found, response.Version, nil
}

// validatesEpochs reports whether the brokers let consumers validate an offset against a leader
// epoch (OffsetForLeaderEpoch, version 2). If they don't, the client must not be given an epoch,
// because it would wait forever for the validation.
func validatesEpochs(ctx context.Context, client *kgo.Client) (bool, error) {
	response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(response.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.OffsetForLeaderEpoch.Int16() && k.MaxVersion >= 2
	}), nil
}
