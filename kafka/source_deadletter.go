package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/feed"
)

// These headers are appended to a rejected record's own headers when the record is written to the
// dead-letter topic.
const (
	// HeaderOriginTopic is the topic that the record is from.
	HeaderOriginTopic = "troupe-origin-topic"
	// HeaderOriginPartition is the record's partition, in decimal.
	HeaderOriginPartition = "troupe-origin-partition"
	// HeaderOriginOffset is the record's offset, in decimal.
	HeaderOriginOffset = "troupe-origin-offset"
	// HeaderOriginGroup is the consumer group that has rejected the record.
	HeaderOriginGroup = "troupe-origin-group"
)

// DeadLetter writes rejected records to the dead-letter topic. Use it as feed.Config.DeadLetter.
// Each record keeps its key, value and headers. Added headers, such as [HeaderOriginTopic],
// identify where the record was read, and the header troupe-error holds the cause. A record that is
// too large for the topic is written with only the added headers, and with the size of its value in
// the header troupe-omitted.
func (s *Source) DeadLetter(ctx context.Context, rejected []feed.Rejection) error {
	client := s.client()
	switch {
	case s.cfg.DeadLetterTopic == "":
		return errors.New("the Kafka source has no dead-letter topic: set DeadLetterTopic")
	case client == nil:
		return errNotRunning
	}
	records := make([]*kgo.Record, len(rejected))
	for i, r := range rejected {
		records[i] = s.deadLetter(r)
	}
	for i, err := range produceInRuns(ctx, client, records) {
		if isTooLarge(err) { // perhaps only the batch was too large, so retry the record alone
			err = produce(ctx, client, s.deadLetter(rejected[i]))[0]
		}
		if isTooLarge(err) {
			omitted := append(s.originHeaders(rejected[i]), textHeader("troupe-omitted", fmt.Sprint(len(rejected[i].Record.Value))))
			err = produce(ctx, client, &kgo.Record{Topic: s.cfg.DeadLetterTopic, Value: []byte{}, Headers: omitted})[0]
		}
		// The topic was deleted; let the next attempt look it up again.
		if errors.Is(err, kerr.UnknownTopicID) {
			client.PurgeTopicsFromProducing(s.cfg.DeadLetterTopic)
		}
		if err != nil {
			return fmt.Errorf("topic %s: %w", s.cfg.DeadLetterTopic, err)
		}
	}
	return nil
}

func isTooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

func (s *Source) deadLetter(r feed.Rejection) *kgo.Record {
	letter := &kgo.Record{Topic: s.cfg.DeadLetterTopic, Key: r.Record.Key, Value: r.Record.Value}
	for _, h := range r.Record.Headers {
		letter.Headers = append(letter.Headers, kgo.RecordHeader(h))
	}
	letter.Headers = append(letter.Headers, s.originHeaders(r)...)
	return letter
}

func (s *Source) originHeaders(r feed.Rejection) []kgo.RecordHeader {
	cause := fmt.Sprint(r.Cause)
	return []kgo.RecordHeader{
		textHeader(HeaderOriginTopic, r.Record.Partition.Topic),
		textHeader(HeaderOriginPartition, fmt.Sprint(r.Record.Partition.Number)),
		textHeader(HeaderOriginOffset, fmt.Sprint(r.Record.Offset)),
		textHeader(HeaderOriginGroup, s.cfg.Group),
		textHeader("troupe-error", strings.ToValidUTF8(cause[:min(len(cause), maxDeadLetterError)], "")),
	}
}

// produceInRuns writes records in groups of a size that brokers accept by default, and returns one
// error or nil for each record. The limit matters because a broker closes the connection when a
// request is too large, and the client would repeat that request forever.
func produceInRuns(ctx context.Context, client *kgo.Client, records []*kgo.Record) (errs []error) {
	from, total := 0, 0
	for i, r := range records {
		total += recordSize(r)
		if total > brokerBatchDefault && i > from {
			errs = append(errs, produce(ctx, client, records[from:i]...)...)
			from, total = i, recordSize(r)
		}
	}
	return append(errs, produce(ctx, client, records[from:]...)...)
}

// produce writes records, and returns one error or nil for each of them. Unlike kgo's ProduceSync,
// it returns when ctx is done even if a request is in flight.
func produce(ctx context.Context, client *kgo.Client, records ...*kgo.Record) []error {
	outcomes := make([]chan error, len(records))
	for i, r := range records {
		outcomes[i] = make(chan error, 1)
		client.Produce(ctx, r, func(_ *kgo.Record, err error) { outcomes[i] <- err })
	}
	errs := make([]error, len(records))
	for i, outcome := range outcomes {
		select {
		case errs[i] = <-outcome:
		case <-ctx.Done():
			errs[i] = context.Cause(ctx)
		}
	}
	return errs
}
