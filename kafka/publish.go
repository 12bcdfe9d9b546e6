package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/sharding"
)

// Publish starts a [troupe.Projection] that writes the events of one entity type to Kafka; see
// [Publisher]. The projection's progress is stored under name, which must therefore never change.
// By default, events that the entities delete are kept until they are published.
//
// An event that can't be encoded, or that the brokers refuse, is retried forever by default. If
// cfg.DeadLetterTopic is set, the event is written to that topic after 3 attempts, or after
// projection.Config.SkipAfter attempts. If projection.Config.StopAfter is set, the projection stops
// at the event instead, and the event becomes a dead letter only if an operator skips it.
func Publish(n *troupe.Node, name string, of sharding.Region, cfg PublisherConfig, optional ...troupe.ProjectionConfig) (actor.Ref[projection.Command], error) {
	p, err := NewPublisher(n.System(), cfg)
	if err != nil {
		return actor.Ref[projection.Command]{}, fmt.Errorf("projection %q: %w", name, err)
	}
	if len(optional) > 1 { // let Projection report the error
		return troupe.Projection(n, name, of, p.Handle, optional...)
	}
	var config troupe.ProjectionConfig
	if len(optional) == 1 {
		config = optional[0]
	}
	config.MayMissDeleted = config.MayMissDeleted || cfg.MayMissDeleted
	if cfg.DeadLetterTopic == "" {
		return troupe.Projection(n, name, of, p.Handle, config)
	}
	c, onSkip := &config.Projection, config.Projection.OnSkip
	if c.SkipAfter == 0 && c.StopAfter == 0 {
		c.SkipAfter = 3
	}
	c.OnSkip = func(ctx context.Context, s projection.Skipped) error {
		if err := p.DeadLetter(ctx, s); err != nil || onSkip == nil {
			return err
		}
		return onSkip(ctx, s)
	}
	return troupe.Projection(n, name, of, p.Handle, config)
}

// Publisher writes the events of projections to Kafka. Programs that use package troupe start one
// with [Publish]; other programs pass [Publisher.Handle] to projection.AtLeastOnce. A Publisher is
// safe for concurrent use, so the parts of a projection can share it.
//
// Every event is published at least once. Apart from duplicates, an entity's events appear in
// sequence order. A retry after a failure, or a former owner of the projection, can write a
// duplicate after later events. A duplicate has the same [HeaderEventID] as the original.
type Publisher struct {
	sys     *actor.System
	cfg     PublisherConfig
	options []kgo.Opt

	mu   sync.Mutex
	idle []*producer // pool of unused producers; each concurrent call borrows one
}

// NewPublisher checks the config and returns a publisher. The publisher connects when it has
// events, and disconnects when the system has stopped.
func NewPublisher(sys *actor.System, cfg PublisherConfig) (*Publisher, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("kafka publisher: %w", err)
	}
	if cfg.Encode == nil {
		cfg.Encode = encodeJSON
	}
	p := &Publisher{sys: sys, cfg: cfg, options: cfg.options()}
	sys.Stopped().Notify(p.disconnect)
	// Never unregistered: a publisher lives as long as the system.
	watchCertificate(sys, "publisher of "+cfg.Topic, cfg.Brokers, cfg.Client)
	return p, nil
}

// Handle publishes events, and returns nil when all in-sync replicas have acknowledged them. A
// failure that isn't caused by a particular event, such as an unreachable broker, is returned as a
// projection.Outage.
func (p *Publisher) Handle(ctx context.Context, events []projection.Event) error {
	records := make([]*kgo.Record, 0, len(events))
	// An adapter can split one stored event into several. part numbers them, so that their event
	// ids differ.
	part := 0
	for i, e := range events {
		part++
		if i == 0 || e.Offset != events[i-1].Offset || e.Seq != events[i-1].Seq || e.PersistenceID != events[i-1].PersistenceID {
			part = 0
		}
		encoded, err := p.cfg.Encode(e)
		if err != nil {
			return fmt.Errorf("encode the %T: %w", e.Value, err)
		}
		if encoded == nil {
			continue
		}
		r := *encoded
		r.Topic = cmp.Or(r.Topic, p.cfg.Topic)
		if r.Topic != p.cfg.Topic {
			if err := checkTopic("the Topic from Encode", r.Topic); err != nil {
				return err
			}
		}
		if r.Key == nil {
			r.Key = []byte(e.PersistenceID)
		}
		r.Headers = eventHeaders(e.Envelope, part, p.typeName(e), r.Headers)
		records = append(records, &r)
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("encode the events: %w", err)
	}
	return p.send(ctx, records)
}

// typeName returns the wire name of the event's type after adapters have been applied. If that type
// isn't registered, it returns the name that is stored in the journal.
func (p *Publisher) typeName(e projection.Event) string {
	if t, err := p.sys.Registry().Of(e.Value); err == nil {
		return t.Name()
	}
	return e.Name
}

// maxDeadLetterError is the maximum length, in bytes, of the error text in a dead letter's
// troupe-error header.
const maxDeadLetterError = 1000

// DeadLetter writes a skipped event to the dead-letter topic. Use it as projection.Config.OnSkip.
// The record's value is the event as the journal stores it, before adapters, and the header
// troupe-error holds the cause. If the record is too large for the topic, it is written with an
// empty value, and the header troupe-omitted holds the size of the omitted value.
func (p *Publisher) DeadLetter(ctx context.Context, s projection.Skipped) error {
	if p.cfg.DeadLetterTopic == "" {
		return errors.New("the publisher has no dead-letter topic: set DeadLetterTopic")
	}
	e, cause := s.Event.Envelope, fmt.Sprint(s.Err)
	r := &kgo.Record{Topic: p.cfg.DeadLetterTopic, Key: []byte(e.PersistenceID), Value: e.Payload}
	r.Headers = eventHeaders(e, 0, e.Name, []kgo.RecordHeader{
		textHeader("troupe-projection", s.Name),
		textHeader("troupe-error", strings.ToValidUTF8(cause[:min(len(cause), maxDeadLetterError)], "")),
	})
	err := p.send(ctx, []*kgo.Record{r})
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		r.Value, r.Headers = []byte{}, append(r.Headers, textHeader("troupe-omitted", fmt.Sprint(len(e.Payload))))
		err = p.send(ctx, []*kgo.Record{r})
	}
	return err
}

// send writes records with a producer that no other call uses meanwhile.
func (p *Publisher) send(ctx context.Context, records []*kgo.Record) error {
	if p.sys.Stopped().IsOpen() {
		return projection.Outage(fmt.Errorf("kafka publisher: %w", actor.ErrStopped))
	}
	var own *producer
	p.mu.Lock()
	if last := len(p.idle) - 1; last >= 0 {
		own, p.idle = p.idle[last], p.idle[:last]
	} else {
		own = &producer{options: p.options, timeout: p.cfg.ackTimeout()}
	}
	p.mu.Unlock()
	err := own.send(ctx, records)
	p.mu.Lock()
	p.idle = append(p.idle, own)
	p.mu.Unlock()
	// If the system stopped during the write, its call of disconnect missed the borrowed producer.
	if p.sys.Stopped().IsOpen() {
		p.disconnect()
	}
	return err
}

func (p *Publisher) disconnect() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, one := range idle {
		one.close()
	}
}
