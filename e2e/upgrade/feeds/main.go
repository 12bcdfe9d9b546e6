// Command feeds is the service with which a test moves partitions and entities between the newest release
// and the working tree. The test builds it with both, so it may use only the API of the release.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/kafka"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

const topic, group, hostRole = "lines", "diaries", "host"

type (
	// Write adds a line to a diary. It is both the command and the event. Without a line, it is a query.
	Write struct {
		actor.Returns[Diary]
		Line string
	}
	// Diary is the state of an entity.
	Diary struct{ Lines []string }
	// Status is a node's view of the cluster and of its feed.
	Status struct {
		Up, Partitions int
		Duplicates     uint64
		Stopped        []string // the reasons why partitions have stopped
	}
)

type diarist struct {
	persistence.Effects[Diary, Write]
}

func (d diarist) Decide(s Diary, w Write) persistence.Effect[Diary, Write] {
	if w.Line == "" {
		return persistence.Reply(d.None(), w, s)
	}
	return d.Persist(w)
}

func (diarist) Evolve(s Diary, w Write) Diary { return Diary{append(slices.Clip(s.Lines), w.Line)} }

// repeating is a source that never commits more than a partition's first record. So each new owner of a
// partition delivers all later records again.
type repeating struct{ feed.Source }

// Commit implements [feed.Source].
func (r repeating) Commit(ctx context.Context, progress []feed.Progress) error {
	for i := range progress {
		progress[i].Offset, progress[i].Epoch = 0, -1
	}
	return r.Source.Commit(ctx, progress)
}

func main() {
	var broker string
	var settings troupe.Settings
	settings.Sharding.Shards, settings.Sharding.RebalanceEvery = 8, time.Second
	troupe.Main("diaries", troupe.Options{
		Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}, Settings: &settings,
		Flags: func(flags *flag.FlagSet) { flags.StringVar(&broker, "broker", "", "`address` of a Kafka broker") },
	}, func(n *troupe.Node) error { return setup(n, broker) })
}

func setup(n *troupe.Node, broker string) error {
	errTypes := n.Register(troupe.Named[Write]("diaries.Write.v1"), troupe.Named[Diary]("diaries.Diary.v1"))
	var cfg troupe.EntityConfig[Diary, Write]
	cfg.Sharding.Role, cfg.Persistence.SnapshotEvery = hostRole, 5
	diaries, errDiaries := troupe.EventSourced(n, "diary", diarist{}, cfg)
	source, errSource := kafka.NewSource(kafka.SourceConfig{Brokers: []string{broker}, Group: group, Topics: []string{topic}, Client: []kgo.Opt{
		kgo.HeartbeatInterval(300 * time.Millisecond), kgo.FetchMaxWait(100 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond),
	}})
	if err := errors.Join(errTypes, errDiaries, errSource); err != nil {
		return err
	}
	f, err := troupe.Feed(n, "lines", repeating{source}, diaries, func(r *feed.Record) (Write, error) { return Write{Line: string(r.Value)}, nil })
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /status", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(statusOf(n, f)) })
	mux.HandleFunc("POST /diary/{id}", func(w http.ResponseWriter, r *http.Request) {
		diary, err := actor.Ask(r.Context(), diaries.Ref(r.PathValue("id")), Write{})
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(diary)
	})
	return n.Serve(mux)
}

func statusOf(n *troupe.Node, f *feed.Feed) Status {
	stats := f.Stats()
	s := Status{Partitions: len(stats.Partitions), Duplicates: stats.Duplicates}
	for _, p := range stats.Partitions {
		if p.Stopped != nil {
			s.Stopped = append(s.Stopped, p.Stopped.Error())
		}
	}
	for _, m := range n.Cluster().Members() {
		if m.Status.IsUp() {
			s.Up++
		}
	}
	return s
}
