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

// topicState is what a broker's metadata says about a topic.
type topicState struct {
	id         string // empty before Kafka 2.8
	partitions int32
	err        error
}

func (t topicState) missing() bool { return errors.Is(t.err, kerr.UnknownTopicOrPartition) }

// shortID tells a topic from an earlier topic with its name, in little space.
func (t topicState) shortID() string {
	if t.id == "" {
		return ""
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(t.id)))
}

// readTopics asks a broker, because the client may not notice a deletion while its partitions are paused.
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
	// listNewestSince is the first version of the request that knows listNewest.
	listNewestSince = 7
)

// startRule is a value of kgo.ConsumeStartOffset.
type startRule struct{ kgo.Offset }

func (r startRule) atFirstRecord() bool { return r.Offset == r.AtStart().Relative(0) }
func (r startRule) needsCommit() bool   { return r.Offset == r.AtCommitted() }

func (r startRule) atTime() bool {
	at := r.EpochOffset().Offset
	return at >= 0 && r.Offset == r.AfterMilli(at)
}

// bounds describes a partition at one moment.
type bounds struct {
	first, end int64 // end follows the last record that the isolation level lets the client read
	start      int64 // what a startRule means
	// epoch is the leader's epoch, or -1. No record before end has a higher epoch and every later leader has, so with this epoch
	// the client detects a truncation below any offset up to end.
	epoch int32
}

// skipsNothing reports whether the start is the first record. It is then right whenever the group began, because no rule
// meant a later offset at an earlier time.
func (b bounds) skipsNothing() bool { return b.start == b.first }

func (b bounds) at(offset int64) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: b.epoch, Offset: offset}
}

// readUncommitted is kgo.ReadUncommitted in the protocol.
const readUncommitted = 0

func isolationLevel(client *kgo.Client) int8 {
	level, _ := client.OptValue(kgo.FetchIsolationLevel).(int8)
	return level
}

// readableEnd returns the offset after the last record that an isolation level lets a client read, or 0 if that is unknown.
func readableEnd(p *kgo.FetchPartition, isolation int8) int64 {
	if isolation == readUncommitted {
		return max(0, p.HighWatermark)
	}
	return max(0, p.LastStableOffset)
}

// listReadableEnds asks the brokers for the readableEnd of each partition of some topics.
func listReadableEnds(ctx context.Context, client *kgo.Client, topics []string) (kadm.ListedOffsets, error) {
	if isolationLevel(client) == readUncommitted {
		return kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	}
	return kadm.NewClient(client).ListCommittedOffsets(ctx, topics...)
}

// topicLog lists the offsets of some partitions of a topic.
type topicLog struct {
	client     *kgo.Client
	topic      string
	partitions []int32
}

type listing = map[int32]kmsg.ListOffsetsResponseTopicPartition

// bounds applies a start by the rules of kgo.ConsumeStartOffset.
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
		if b.start < 0 { // no record is that late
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

// lookBack lists the first offsets within a duration before the newest records, or on older brokers before the present.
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

// list returns the first readable offset of each partition at or after a timestamp, and the version of the response.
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

// validatesEpochs reports whether the brokers tell consumers where an epoch has ended. The client would wait forever for
// the validation of an offset by other brokers.
func validatesEpochs(ctx context.Context, client *kgo.Client) (bool, error) {
	response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, client)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(response.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.OffsetForLeaderEpoch.Int16() && k.MaxVersion >= 2
	}), nil
}
