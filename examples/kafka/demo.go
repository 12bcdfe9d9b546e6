package main

// This file simulates the systems around the service: a broker, a producer of payments, and a
// consumer of the results.

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
)

const partitions = 6

// prepare starts a fake broker if -brokers is empty. With -demo, it also creates the topics and
// arranges for the demonstration to run once the node is Up.
func (s *service) prepare(n *troupe.Node) error {
	if s.brokers == "" {
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, paymentsTopic, balancesTopic, rejectedTopic))
		if err != nil {
			return err
		}
		n.System().Stopped().Notify(fake.Close)
		s.brokers = fake.ListenAddrs()[0]
		n.Log().Info("a fake Kafka broker runs in this process", "address", s.brokers)
	}
	if !s.demo {
		return nil
	}
	seeds := strings.Fields(strings.ReplaceAll(s.brokers, ",", " "))
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(seeds...), kgo.DisableClientMetrics()}, s.client...)...)
	if err != nil {
		return fmt.Errorf("-brokers: %w", err)
	}
	n.System().Stopped().Notify(client.Close)
	if err := createTopics(n.Context(), client); err != nil {
		return fmt.Errorf("create the topics at %s: %w", s.brokers, err)
	}
	return n.OnUp(func(ctx context.Context) error { return s.demonstrate(ctx, client) })
}

func createTopics(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	created, err := kadm.NewClient(client).CreateTopics(ctx, partitions, -1, nil, paymentsTopic, balancesTopic, rejectedTopic)
	for _, topic := range created.Sorted() {
		if !errors.Is(topic.Err, kerr.TopicAlreadyExists) {
			err = errors.Join(err, topic.Err)
		}
	}
	return err
}

// demonstrate sends payments, and prints the published events and the dead letters until ctx ends.
func (s *service) demonstrate(ctx context.Context, client *kgo.Client) error {
	payment := func(account, value string) *kgo.Record {
		return &kgo.Record{Topic: paymentsTopic, Key: []byte(account), Value: []byte(value)}
	}
	sent := client.ProduceSync(ctx,
		payment("ada", `{"reference":"salary","cents":500}`),
		payment("bob", `{"reference":"refund","cents":70}`),
		payment("ada", `{"reference":"typo","cents":-1}`),
		payment("ada", `{"reference":"gift","cents":25}`),
	)
	if err := sent.FirstErr(); err != nil {
		return err
	}
	client.AddConsumeTopics(balancesTopic, rejectedTopic)
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if r.Topic == rejectedTopic {
				fmt.Fprintf(s.out, "rejected %s %s: %s\n", r.Key, r.Value, header(r, "troupe-error"))
			} else {
				fmt.Fprintf(s.out, "published %s %s\n", r.Key, r.Value)
			}
		})
	}
	return nil
}

func header(r *kgo.Record, key string) string {
	for _, h := range r.Headers {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}
