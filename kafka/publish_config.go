package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe/persistence/projection"
)

// PublisherConfig configures a [Publisher]. Brokers and Topic are required.
type PublisherConfig struct {
	// Brokers lists the addresses of one or more brokers, as host:port. An entry may contain
	// several addresses, separated by commas.
	Brokers []string
	// Topic is the topic to which the events are written. It must exist, unless Client includes
	// kgo.AllowAutoTopicCreation.
	Topic string
	// Client lists additional franz-go options, such as kgo.DialTLSConfig and kgo.SASL. Options
	// that would break the publisher's guarantees are rejected. The publisher decides when to
	// flush, so franz-go's linger and buffer options have no effect. Use projection.Config.BatchMax
	// and BatchBytes to limit memory use.
	Client []kgo.Opt
	// Encode returns a new Kafka record for an event, or nil to leave the event out. The publisher
	// adds its own headers. If the record's Topic is empty, PublisherConfig.Topic is used; if its
	// Key is nil, the persistence id is used. Events keep their order only if they have the same
	// topic and key. Default: the value is the event as JSON, and an event whose JSON would lack
	// data, such as a struct with only unexported fields, is an error.
	Encode func(e projection.Event) (*kgo.Record, error)
	// DeadLetterTopic is the topic for the events that the projection skips; see
	// [Publisher.DeadLetter]. Default: none.
	DeadLetterTopic string
	// AckTimeout is how long the brokers may take to acknowledge records. After a timeout, the
	// projection reports an outage and publishes the batch again. Default 10 s. A higher value
	// reports outages later; a lower value causes more duplicates.
	AckTimeout time.Duration
	// MayMissDeleted lets entities delete events that [Publish] hasn't published yet, like the field
	// of troupe.ProjectionConfig. Default false: deletions wait for the publisher.
	MayMissDeleted bool
}

func (c PublisherConfig) ackTimeout() time.Duration { return cmp.Or(c.AckTimeout, 10*time.Second) }

// options returns the franz-go options for the publisher's clients. Later options override earlier
// ones, so the defaults come first, then c.Client, and last the options that the ordering guarantee
// requires.
func (c PublisherConfig) options() []kgo.Opt {
	defaults := []kgo.Opt{kgo.ClientID("troupe"), kgo.MetadataMinAge(250 * time.Millisecond), batchLimit(c.Brokers, c.Client)}
	return slices.Concat(defaults, c.Client, []kgo.Opt{
		kgo.DisableClientMetrics(), // during an outage, the final push of metrics delays Close by a second
		kgo.SeedBrokers(splitBrokers(c.Brokers)...),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(math.MaxInt32), kgo.MaxBufferedBytes(0),
		kgo.StopProducerOnDataLossDetected(), // otherwise the client keeps writing after records were lost
	})
}

func (c PublisherConfig) validate() error {
	if err := checkBrokers(c.Brokers); err != nil {
		return err
	}
	switch {
	case c.AckTimeout < 0:
		return fmt.Errorf("AckTimeout is %v; it can't be negative", c.AckTimeout)
	case slices.Contains(c.Client, nil):
		return errors.New("an option in Client is nil")
	}
	if err := checkTopic("Topic", c.Topic); err != nil {
		return err
	}
	if c.DeadLetterTopic == c.Topic {
		return fmt.Errorf("DeadLetterTopic and Topic are both %q: choose another topic for dead letters", c.Topic)
	}
	if c.DeadLetterTopic != "" {
		if err := checkTopic("DeadLetterTopic", c.DeadLetterTopic); err != nil {
			return err
		}
	}
	client, err := kgo.NewClient(c.options()...)
	if err != nil {
		return fmt.Errorf("the options in Client or the addresses in Brokers: %w", err)
	}
	defer client.Close()
	if option, why := unsafeOption(client, c.Topic); option != "" {
		return fmt.Errorf("remove the option kgo.%s from Client: %s", option, why)
	}
	return nil
}

// unsafeOption returns the name of an option of client that would break the publisher's guarantees,
// and the reason. It returns empty strings if there is no such option.
func unsafeOption(client *kgo.Client, topic string) (option, why string) {
	partitioner, _ := client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner)
	switch {
	// Also catches weaker RequiredAcks, which need this option.
	case client.OptValue(kgo.DisableIdempotentWrite) == true:
		return "DisableIdempotentWrite", "retries could reorder events, and with fewer than all acknowledgements a failover could lose them"
	case slices.Contains(client.OptValues(kgo.TransactionalID), any(true)):
		return "TransactionalID", "the publisher uses no transactions"
	case client.OptValue(kgo.DefaultProduceTopicAlways) == true:
		return "DefaultProduceTopicAlways", "it would override Topic and DeadLetterTopic"
	case client.OptValue(kgo.ConsumerGroup) != "" || client.OptValue(kgo.ShareGroup) != "":
		return "ConsumerGroup or kgo.ShareGroup", "the publisher would join the group and never process its records"
	case len(client.GetConsumeTopics()) > 0:
		return "ConsumeTopics or kgo.ConsumePartitions", "the publisher would fetch records and never process them"
	case partitioner != nil && !partitioner.ForTopic(topic).RequiresConsistency(&kgo.Record{Topic: topic, Key: []byte("key")}):
		return "RecordPartitioner", "this partitioner spreads the records of one key over partitions, so they lose their order"
	}
	return "", ""
}
