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

// Consume starts a feed that passes the records of Kafka topics to entities; see [troupe.Feed] and
// package feed. Call it on every node that should read records. The consumer group defaults to
// "<service name>.<name>", so that two services whose feeds have the same name each receive all
// records.
//
// A new group starts at the oldest record, unless cfg.Client includes kgo.ConsumeStartOffset. The
// group's first commit records the starting offsets of all partitions. Partitions that are added
// later are read from their first record.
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

// Source is a [feed.Source] that reads records as a member of a Kafka consumer group. It is
// connected to the brokers only while a feed runs it.
type Source struct {
	cfg         SourceConfig
	running     atomic.Bool
	session     atomic.Pointer[session] // state of the current call of Run; nil if not running
	originCache *originCache
}

// NewSource returns a source for one feed. It checks the config, and doesn't wait for the brokers.
func NewSource(cfg SourceConfig) (*Source, error) {
	cfg.Brokers, cfg.Topics, cfg.Client = slices.Clone(cfg.Brokers), slices.Clone(cfg.Topics), slices.Clone(cfg.Client)
	cfg.StartOffsets = maps.Clone(cfg.StartOffsets)
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("kafka source: %w", err)
	}
	return &Source{cfg: cfg, originCache: new(originCache)}, nil
}

var errNotRunning = errors.New("the Kafka source isn't running")

// Run implements [feed.Source]. It returns an error when a topic has been deleted, so that the feed
// runs the source again with a new client, which can read the topic if it is re-created.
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
	// Check that no topic was deleted and re-created. Older brokers store offsets by topic name, so
	// committing an offset of the deleted topic would skip records of the new one.
	current, err := readTopics(ctx, running.client, s.cfg.Topics)
	if err != nil {
		return fmt.Errorf("group %s: %w", s.cfg.Group, err)
	}
	offsets := positions{}
	for _, p := range progress {
		// Before Kafka 3.1, fetch responses carry no topic ids.
		assigned, _ := running.ids.Load(p.Partition.Topic)
		read, _ := assigned.(string)
		if id, read := current[p.Partition.Topic].id, cmp.Or(p.TopicID, read); id != "" && read != "" && id != read {
			failure = fmt.Errorf("topic %s was deleted and created again", p.Partition.Topic)
			if p.TopicID == "" { // without topic ids in fetches, the client can't detect this itself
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
