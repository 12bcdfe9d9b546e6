package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// optionValue returns the value that options give to one option, or nil if they are invalid. franz-go reveals it only through a client.
func optionValue(brokers []string, options []kgo.Opt, option any) any {
	if slices.Contains(options, nil) {
		return nil
	}
	own := []kgo.Opt{kgo.ConsumerGroup("troupe-unset"), kgo.SeedBrokers(splitBrokers(brokers)...), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(slices.Concat(own, options, []kgo.Opt{kgo.ProducerBatchMaxBytes(512)})...) // without topics it doesn't join
	if err != nil {
		return nil
	}
	defer client.Close()
	return client.OptValue(option)
}

// batchLimit returns the default for the size of a batch: that of a request. franz-go's own default refuses records of over
// 1 MB without asking the broker.
func batchLimit(brokers []string, users []kgo.Opt) kgo.Opt {
	limit, ok := optionValue(brokers, users, kgo.BrokerMaxWriteBytes).(int32)
	if !ok {
		limit = brokerBatchDefault
	}
	return kgo.ProducerBatchMaxBytes(limit)
}

// brokerBatchDefault is a size of batches that topics accept by default.
const brokerBatchDefault = 1_000_012

// recordSize is at least what a record takes in a batch.
func recordSize(r *kgo.Record) int {
	size := 32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 10 + len(h.Key) + len(h.Value)
	}
	return size
}
