package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// SourceConfig configures a [Source]. Brokers and Topics are required.
type SourceConfig struct {
	// Brokers lists the addresses of one or more brokers, as host:port. An entry may contain
	// several addresses, separated by commas.
	Brokers []string
	// Group is the name of the consumer group, which must be the same on all nodes. No other
	// program may use the group. If Group is empty, [Consume] joins the names of the service and
	// the feed, as in bank.payments, and [NewSource] returns an error.
	Group string
	// Topics are the topics to read.
	Topics []string
	// DeadLetterTopic is the topic for rejected records; see [Source.DeadLetter]. It must exist.
	// Default: none, and a rejected record stops its partition.
	DeadLetterTopic string
	// Client lists additional franz-go options, such as kgo.DialTLSConfig and kgo.SASL. Options
	// that would break the feed's guarantees are rejected. The source overrides kgo.WithContext and
	// the callbacks kgo.OnPartitionsAssigned, OnPartitionsRevoked and OnPartitionsLost. The
	// following defaults differ from franz-go's, and you can override them:
	//
	//   - kgo.ProducerBatchMaxBytes: the maximum size of a request, so that the topic's own limit
	//     decides whether a dead letter is too large.
	//   - kgo.FetchIsolationLevel: only committed records of transactions are read.
	//   - kgo.ConsumeResetOffset: a new group starts at the oldest record, and a partition stops if
	//     its offset is no longer in the log.
	//   - kgo.SessionTimeout: 15 s, after which the partitions of a crashed node are reassigned.
	//   - kgo.FetchMaxWait: 500 ms, the longest wait before a resumed partition is fetched again.
	//   - kgo.MetadataMaxAge: 30 s, within which added partitions are found.
	Client []kgo.Opt
	// StartOffsets sets the first offset to read in partitions that have stopped because the feed
	// can't determine where to start, as in {"payments/3": 1200}. A partition stops for this reason
	// only if the configured start isn't the oldest record, and the consumer group was first used
	// by an earlier release of Troupe or has lost some of its offsets. An entry is ignored for any
	// other partition, or if its offset isn't in the log. Default: none.
	StartOffsets map[string]int64
}

func (c SourceConfig) userOptions() []kgo.Opt {
	return slices.Concat([]kgo.Opt{
		batchLimit(c.Brokers, c.Client),
		kgo.ClientID("troupe"), kgo.MetadataMinAge(250 * time.Millisecond), kgo.MetadataMaxAge(30 * time.Second),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()),
		kgo.SessionTimeout(15 * time.Second), kgo.FetchMaxWait(500 * time.Millisecond),
	}, c.Client, []kgo.Opt{kgo.SeedBrokers(splitBrokers(c.Brokers)...)})
}

func (c SourceConfig) validate() error {
	if err := checkBrokers(c.Brokers); err != nil {
		return err
	}
	switch {
	case strings.TrimSpace(c.Group) == "":
		return errors.New("no consumer group: set Group")
	case len(c.Topics) == 0:
		return errors.New("no topics: set Topics")
	case slices.Contains(c.Topics, c.DeadLetterTopic) && c.DeadLetterTopic != "":
		return fmt.Errorf("DeadLetterTopic %q is among Topics: choose another topic for dead letters", c.DeadLetterTopic)
	case slices.Contains(c.Client, nil):
		return errors.New("an option in Client is nil")
	}
	for _, topic := range c.Topics {
		if err := checkTopic("an entry of Topics", topic); err != nil {
			return err
		}
	}
	if c.DeadLetterTopic != "" {
		if err := checkTopic("DeadLetterTopic", c.DeadLetterTopic); err != nil {
			return err
		}
	}
	return cmp.Or(c.checkStartOffsets(), c.checkOptions())
}

func (c SourceConfig) checkStartOffsets() error {
	for _, key := range slices.Sorted(maps.Keys(c.StartOffsets)) {
		topic, number, _ := strings.Cut(key, "/")
		n, err := strconv.ParseUint(number, 10, 31)
		switch {
		case err != nil || strconv.FormatUint(n, 10) != number || !slices.Contains(c.Topics, topic):
			return fmt.Errorf("StartOffsets has the key %q: name one of Topics and a partition, as in %s/0", key, c.Topics[0])
		case c.StartOffsets[key] < 0:
			return fmt.Errorf("StartOffsets[%q] is %d: give the offset of the first record to read", key, c.StartOffsets[key])
		}
	}
	return nil
}

// checkOptions returns an error if an option in c.Client is invalid or would break the source's
// guarantees. It inspects a temporary client, which isn't given c.Topics and therefore doesn't join
// the group.
func (c SourceConfig) checkOptions() error {
	const unset = "troupe-unset"
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{kgo.ConsumerGroup(unset)}, c.userOptions(), []kgo.Opt{kgo.DisableAutoCommit()})...)
	if err != nil {
		return fmt.Errorf("the options in Client or the addresses in Brokers (the feed commits offsets itself): %w", err)
	}
	defer client.Close()
	var option, why string
	switch {
	case client.OptValue(kgo.ConsumerGroup) != unset:
		option, why = "ConsumerGroup", "set Group"
	case len(client.GetConsumeTopics()) > 0 || client.OptValue(kgo.ConsumeRegex) == true || len(client.OptValue(kgo.ConsumeTopics).([]string)) > 0:
		option, why = "ConsumeTopics, kgo.ConsumeRegex or kgo.ConsumePartitions", "set Topics"
	case slices.Contains(client.OptValues(kgo.TransactionalID), any(true)):
		option, why = "TransactionalID", "the source uses no transactions"
	case c.DeadLetterTopic == "":
		// The remaining options affect only producing, and the source produces only dead letters.
	case client.OptValue(kgo.DisableIdempotentWrite) == true:
		// RequiredAcks needs no case of its own: kgo.NewClient accepts a setting below "all in-sync
		// replicas" only together with DisableIdempotentWrite.
		option, why = "DisableIdempotentWrite", "with fewer than all acknowledgements, a failover could lose dead letters"
	case client.OptValue(kgo.DefaultProduceTopicAlways) == true:
		option, why = "DefaultProduceTopicAlways", "it would override DeadLetterTopic"
	case client.OptValue(kgo.ManualFlushing) == true:
		option, why = "ManualFlushing", "dead letters would never be sent"
	}
	if option != "" {
		return fmt.Errorf("remove the option kgo.%s from Client: %s", option, why)
	}
	return nil
}
