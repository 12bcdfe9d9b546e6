package feed_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

type (
	// Note is the message of all test entities, and the event of the event-sourced ones.
	Note struct{ Text string }
	// Notes is the state of the event-sourced entities.
	Notes struct{ Texts []string }
)

var errRefused = errors.New("no such notes")

// notebook stores each note, except those that name another effect.
type notebook struct {
	persistence.Effects[Notes, Note]
}

func (b notebook) Decide(s Notes, n Note) persistence.Effect[Notes, Note] {
	crashOn(n)
	switch n.Text {
	case "unreadable":
		return b.Persist(n).Then(replyState)
	case "?":
		return b.None().Then(replyState)
	case "refuse":
		return b.Refuse(errRefused)
	case "unhandled":
		return b.Unhandled()
	case "delete":
		return b.Delete()
	}
	return b.Persist(n)
}

func replyState(ctx *actor.Context, s Notes) { ctx.Reply(s) }

// unreadable makes the recovery of an entity panic if the entity has a note with that text.
var unreadable atomic.Bool

func (notebook) Evolve(s Notes, n Note) Notes {
	if n.Text == "unreadable" && unreadable.Load() {
		panic("an old event")
	}
	if n.Text == "evolve" {
		panic("a new event")
	}
	return Notes{append(slices.Clone(s.Texts), n.Text)}
}

// crashOn crashes the entity's turn if the note asks for that.
func crashOn(n Note) {
	switch n.Text {
	case "panic":
		panic("boom")
	case "exit":
		runtime.Goexit()
	}
}

// world is a cluster whose entities are fed from a topic.
type world struct {
	*clustertest.World
	t       *testing.T
	topic   *feedtest.Topic
	store   *persistence.Memory
	nodes   []*node
	stored  persistence.Config[Notes]
	config  feed.Config[Note]
	shards  sharding.Config[Note]
	receive func(ctx *actor.Context, id string, n Note) // if set, the entities are plain actors that call it

	mu   sync.Mutex
	got  map[string][]string
	dead []string
}

type node struct {
	*cluster.Cluster
	entities *sharding.Sharding[Note]
	feed     *feed.Feed
}

func run(t *testing.T, partitions int, test func(t *testing.T, w *world)) {
	clustertest.Run(t, func(t *testing.T, cw *clustertest.World) {
		w := &world{World: cw, t: t, topic: feedtest.NewTopic("notes", partitions), store: persistence.NewMemory(), got: map[string][]string{}}
		w.stored.Journal, w.shards.Shards = w.store, 8
		w.config = feed.Config[Note]{Name: "notes", Decode: decode}
		test(t, w)
	})
}

func decode(r *feed.Record) (Note, error) {
	switch text := string(r.Value); text {
	case "garbage":
		return Note{}, errors.New("not a note")
	case "skip":
		return Note{}, feed.ErrSkip
	default:
		return Note{text}, nil
	}
}

type plain struct {
	w  *world
	id string
}

func (p plain) Receive(ctx *actor.Context, n Note) { p.w.receive(ctx, p.id, n) }

// confirm is the handler of a plain entity that records and confirms each note.
func (w *world) confirm(ctx *actor.Context, id string, n Note) {
	w.mu.Lock()
	w.got[id] = append(w.got[id], n.Text)
	w.mu.Unlock()
	ctx.Reply(Note{})
}

func (w *world) received(id string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.got[id])
}

func (w *world) deadLetter(_ context.Context, rejected []feed.Rejection) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range rejected {
		w.dead = append(w.dead, r.Error())
	}
	return nil
}

func (w *world) deadLetters() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(slices.Values(w.dead))
}

// host starts a node with entities.
func (w *world) host() *node {
	n := &node{Cluster: w.Open(fmt.Sprintf("n%d:1", len(w.nodes)))}
	require.NoError(w.t, codec.RegisterAll(n.System().Registry(), codec.Named[Note]("test.Note", codec.MaxSize(4096)), codec.Named[Notes]("test.Notes")))
	cfg := w.shards
	cfg.Name, cfg.New = "notebook", func(e *sharding.Entity) actor.Receiver[Note] {
		if w.receive != nil {
			return plain{w, e.ID()}
		}
		c := w.stored
		c.ID, c.Epoch = "notebook/"+e.ID(), e.Epoch()
		return persistence.New[Notes, Note, Note](notebook{}, c)
	}
	var err error
	n.entities, err = sharding.Start(n.Cluster, cfg)
	require.NoError(w.t, err)
	w.nodes = append(w.nodes, n)
	if w.receive == nil {
		w.shareJournal(n, cfg.ProxyOnly)
	}
	return n
}

// shareJournal lets the feeds of n reach the entities' journal, as troupe.EventSourced does.
func (w *world) shareJournal(n *node, isProxy bool) {
	cfg := reading.Config{Name: "notebook", Life: w.t.Context(), Persistence: persistence.Config[any](w.stored)}
	if isProxy {
		cfg.Hosts = func() (addresses []string) {
			for _, m := range n.Members() {
				if m.Node != n.Self() {
					addresses = append(addresses, m.Addr)
				}
			}
			return addresses
		}
	}
	_, err := reading.Start(n.System(), cfg)
	require.NoError(w.t, err)
}

// read starts the feed on a node, as a member of a group.
func (w *world) read(n *node, group string) *node {
	cfg := w.config
	if cfg.Source == nil {
		cfg.Source = w.topic.Source(group)
	}
	var err error
	n.feed, err = feed.Start(n.Cluster, n.entities, cfg)
	require.NoError(w.t, err)
	return n
}

func (w *world) start() *node { return w.read(w.host(), "g") }

// remote starts a node that reads, and whose entities run on another node.
func (w *world) remote() (reader, host *node) {
	host = w.host()
	w.shards.ProxyOnly = true
	defer func() { w.shards.ProxyOnly = false }()
	return w.start(), host
}

func (w *world) append(partition int, key string, texts ...string) {
	for _, text := range texts {
		w.topic.Append(partition, []byte(key), []byte(text))
	}
}

func (w *world) catchUp() {
	w.t.Helper()
	w.Until("all records are committed", 2*time.Minute, func() bool { return w.topic.Lag("g") == 0 })
}

// notes returns the state of an event-sourced entity.
func (n *node) notes(t *testing.T, id string) []string {
	t.Helper()
	s, err := actor.AskAs[Notes](t.Context(), n.entities.Ref(id), Note{"?"})
	require.NoError(t, err)
	return s.Texts
}

func (n *node) faults(kind component.FaultKind) string {
	var all []string
	for _, f := range component.FaultsOf(n.System()).Faults(kind) {
		all = append(all, f.Name+": "+f.Reason)
	}
	return strings.Join(all, "; ")
}

func (w *world) awaitFault(n *node, kind component.FaultKind, text string) {
	w.t.Helper()
	w.Until("a fault says "+text, 2*time.Minute, func() bool { return strings.Contains(n.faults(kind), text) })
}

func (w *world) awaitHealth(n *node) {
	w.t.Helper()
	w.Until("the faults have cleared", time.Minute, func() bool {
		return n.faults(component.FeedSourceDown)+n.faults(component.FeedStopped)+n.faults(component.FeedLagging) == ""
	})
}

func numbers(from, to int) (texts []string) {
	for i := from; i < to; i++ {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}
