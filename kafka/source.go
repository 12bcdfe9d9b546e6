package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/feed"
)

// Consume passes the records of topics to entities; see [troupe.Feed] and package feed. Call it on every node
// that is to read. The consumer group defaults to the service's name, a dot and the name, so that services with
// feeds of one name don't divide the records among them.
//
// A new group starts at the oldest record, unless the Client options have kgo.ConsumeStartOffset. The group's first
// commit fixes the starting positions of all partitions, and partitions that are added later are read from their first record.
func Consume[M any](n *troupe.Node, name string, to *troupe.Entities[M], decode func(r *feed.Record) (M, error),
	cfg SourceConfig, optional ...feed.Config[M]) (*feed.Feed, error) {
	cfg.Group = cmp.Or(cfg.Group, n.System().Name()+"."+name)
	source, err := NewSource(cfg)
	if err != nil {
		return nil, fmt.Errorf("feed %q: %w", name, err)
	}
	if cfg.DeadLetterTopic != "" {
		optional = slices.Clone(optional)
		if len(optional) == 0 {
			optional = make([]feed.Config[M], 1)
		}
		if optional[0].DeadLetter != nil {
			return nil, fmt.Errorf("feed %q: both DeadLetterTopic and DeadLetter are set: choose one", name)
		}
		optional[0].DeadLetter = source.DeadLetter
	}
	return troupe.Feed(n, name, source, to, decode, optional...)
}

// Source is a member of a Kafka consumer group, as a [feed.Source]. It has connections only while a feed runs it.
type Source struct {
	cfg     SourceConfig
	running atomic.Bool
	session atomic.Pointer[session] // nil outside Run
	memory  *memory
}

// NewSource returns a source for one feed. It checks the config, and doesn't wait for the brokers.
func NewSource(cfg SourceConfig) (*Source, error) {
	cfg.Brokers, cfg.Topics, cfg.Client = slices.Clone(cfg.Brokers), slices.Clone(cfg.Topics), slices.Clone(cfg.Client)
	cfg.StartOffsets = maps.Clone(cfg.StartOffsets)
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("kafka source: %w", err)
	}
	return &Source{cfg: cfg, memory: new(memory)}, nil
}

var errNotRunning = errors.New("the Kafka source isn't running")

// Run implements [feed.Source]. It returns an error when a topic has been deleted, so that a new client reads the
// topic's successor.
func (s *Source) Run(ctx context.Context, sink feed.Sink) error {
	if s.running.Swap(true) {
		return errors.New("the Kafka source is running already: make a source for each feed")
	}
	defer s.running.Store(false)
	defer s.session.Store(nil)
	user := fmt.Sprintf("source of %s in group %s", strings.Join(s.cfg.Topics, ","), s.cfg.Group)
	defer watchCertificate(sink.System(), user, s.cfg.Brokers, s.cfg.Client)()
	return (&session{source: s, sink: sink, undecided: newUndecided(sink)}).run(ctx)
}

// Commit implements [feed.Source].
func (s *Source) Commit(ctx context.Context, progress []feed.Progress) (failure error) {
	running := s.session.Load()
	if running == nil {
		return errNotRunning
	}
	// Older brokers store offsets by a topic's name. An offset of a deleted topic would then skip records of the successor.
	current, err := readTopics(ctx, running.client, s.cfg.Topics)
	if err != nil {
		return fmt.Errorf("group %s: %w", s.cfg.Group, err)
	}
	offsets := positions{}
	for _, p := range progress {
		assigned, _ := running.ids.Load(p.Partition.Topic) // before Kafka 3.1, only the metadata has ids
		read, _ := assigned.(string)
		if id, read := current[p.Partition.Topic].id, cmp.Or(p.TopicID, read); id != "" && read != "" && id != read {
			failure = fmt.Errorf("topic %s was deleted and created again", p.Partition.Topic)
			if p.TopicID == "" { // the client can't notice it
				running.abandon(failure)
			}
			continue
		}
		offsets.set(p.Partition.Topic, p.Partition.Number, kgo.EpochOffset{Epoch: p.Epoch, Offset: p.Offset + 1})
	}
	failure = cmp.Or(running.commitProgress(ctx, offsets), failure)
	if failure != nil {
		return fmt.Errorf("group %s: %w", s.cfg.Group, failure)
	}
	return nil
}

// client returns the client of the running session, or nil.
func (s *Source) client() *kgo.Client {
	if running := s.session.Load(); running != nil {
		return running.client
	}
	return nil
}

// SetPaused implements [feed.Source].
func (s *Source) SetPaused(p feed.Partition, paused bool) {
	running, which := s.session.Load(), map[string][]int32{p.Topic: {p.Number}}
	switch {
	case running == nil:
	case paused:
		running.client.PauseFetchPartitions(which)
	default:
		running.client.ResumeFetchPartitions(which)
		running.undecided.noteResumed()
	}
}
