package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// optionValue returns the value that one franz-go option, such as kgo.DialTLSConfig, has after
// applying options. It returns nil if options are invalid. It creates a temporary client, because
// franz-go has no other way to read an option.
func optionValue(brokers []string, options []kgo.Opt, option any) any {
	if slices.Contains(options, nil) {
		return nil
	}
	own := []kgo.Opt{kgo.ConsumerGroup("troupe-unset"), kgo.SeedBrokers(splitBrokers(brokers)...), kgo.DisableClientMetrics()}
	// A client without topics doesn't join the group.
	client, err := kgo.NewClient(slices.Concat(own, options, []kgo.Opt{kgo.ProducerBatchMaxBytes(512)})...)
	if err != nil {
		return nil
	}
	defer client.Close()
	return client.OptValue(option)
}

// batchLimit returns an option that raises the maximum size of a batch to the maximum size of a
// request under userOpts. With its own default, franz-go would refuse records over 1 MB even if the
// broker accepts them.
func batchLimit(brokers []string, userOpts []kgo.Opt) kgo.Opt {
	limit, ok := optionValue(brokers, userOpts, kgo.BrokerMaxWriteBytes).(int32)
	if !ok {
		limit = brokerBatchDefault
	}
	return kgo.ProducerBatchMaxBytes(limit)
}

// brokerBatchDefault is a batch size, in bytes, that a topic with default settings accepts.
const brokerBatchDefault = 1_000_012

// recordSize returns an upper bound for the number of bytes that r occupies in a batch.
func recordSize(r *kgo.Record) int {
	size := 32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 10 + len(h.Key) + len(h.Value)
	}
	return size
}
