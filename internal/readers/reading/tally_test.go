package reading_test

import (
	"context"
	"errors"
	"iter"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// A tally counts words. Its Evolve changes the state in place.
type (
	count struct {
		actor.MessageOf[count]
		actor.Returns[uint64]
		Words  []string
		Key    string
		Delete bool
	}
	counted struct{ Word string }
	tally   struct {
		Words map[string]int
		Total int
	}
	tallies struct {
		persistence.Effects[tally, counted]
		evolved *atomic.Int64
		broken  *atomic.Bool // Evolve panics at the word "fragile"
	}
	durableTallies struct {
		persistence.StateEffects[tally]
	}
)

func (c count) CommandID() persistence.CommandID { return persistence.CommandID{Key: c.Key} }

func (tallies) InitialState() tally        { return tally{Words: map[string]int{}} }
func (durableTallies) InitialState() tally { return tally{Words: map[string]int{}} }

func seqOf(_ tally, at persistence.Position) uint64 { return at.Seq }

func (b tallies) Decide(_ tally, c count) persistence.Effect[tally, counted] {
	if c.Delete {
		return persistence.ReplyAt(b.Delete(), c, seqOf)
	}
	var events []counted
	for _, word := range c.Words {
		events = append(events, counted{word})
	}
	return persistence.ReplyAt(b.Persist(events...), c, seqOf)
}

func (b tallies) Evolve(t tally, e counted) tally {
	b.evolved.Add(1)
	if e.Word == "poison" || e.Word == "fragile" && b.broken.Load() {
		panic("unknown word")
	}
	t.Words[e.Word]++
	t.Total++
	return t
}

func (b durableTallies) Decide(t tally, c count) persistence.Effect[tally, tally] {
	if c.Delete {
		return persistence.ReplyAt(b.Delete(), c, seqOf)
	}
	t.Words = maps.Clone(t.Words)
	for _, word := range c.Words {
		t.Words[word]++
		t.Total++
	}
	return persistence.ReplyAt(b.Persist(t), c, seqOf)
}

type tallyConfig = troupe.EntityConfig[tally, count]

// service is the type "tally" on one node.
type service struct {
	durable  bool
	cfg      tallyConfig
	before   func(n *troupe.Node) error // runs before the entities start
	more     func(n *troupe.Node) error
	evolved  atomic.Int64
	broken   atomic.Bool
	node     *troupetest.Node
	entities *troupe.Entities[count]
	reader   troupe.Reader[tally, any]
}

func (s *service) setup(n *troupe.Node) (err error) {
	if err := n.Register(troupe.Named[count]("t.Count"), troupe.Named[counted]("t.Counted"), troupe.Named[tally]("t.Tally")); err != nil {
		return err
	}
	if s.before != nil {
		troupe.MustSucceed(s.before(n))
	}
	s.cfg.Persistence.RememberCommands = 10
	if s.durable {
		s.entities, err = troupe.DurableState(n, "tally", durableTallies{}, s.cfg)
	} else {
		s.entities, err = troupe.EventSourced(n, "tally", tallies{evolved: &s.evolved, broken: &s.broken}, s.cfg)
	}
	if err != nil {
		return err
	}
	s.reader, err = troupe.NewReader[tally, any](n, s.entities)
	if s.more != nil {
		err = errors.Join(err, s.more(n))
	}
	return err
}

// run runs a test in virtual time.
func (s *service) run(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		s.node = troupetest.Start(t, s.setup)
		test(t)
	})
}

func bothKinds(t *testing.T, test func(t *testing.T, s *service)) {
	for name, s := range map[string]*service{"event-sourced": {}, "durable": {durable: true}} {
		t.Run(name, func(t *testing.T) { s.run(t, func(t *testing.T) { test(t, s) }) })
	}
}

func (s *service) send(t testing.TB, id string, c count) (seq uint64) {
	t.Helper()
	seq, err := actor.Call(context.Background(), s.entities.Ref(id), c)
	require.NoError(t, err)
	return seq
}

func (s *service) count(t testing.TB, id string, words ...string) (seq uint64) {
	t.Helper()
	return s.send(t, id, count{Words: words})
}

// follower pulls the states of one entity.
type follower struct {
	t    *testing.T
	pull func() (troupe.State[tally], error, bool)
}

func (s *service) follow(t *testing.T, id string) follower {
	pull, stop := iter.Pull2(s.reader.Follow(t.Context(), id))
	t.Cleanup(stop)
	return follower{t, pull}
}

func (f follower) next() troupe.State[tally] {
	f.t.Helper()
	state, err, _ := f.pull()
	require.NoError(f.t, err)
	return state
}

func (f follower) end() error {
	f.t.Helper()
	_, err, _ := f.pull()
	_, _, more := f.pull()
	require.False(f.t, more)
	return err
}

// spy is a journal that counts the events that it yields, and can fail its reads.
type spy struct {
	*persistence.Memory
	replays, searched atomic.Int64
	heads, searches   atomic.Int64 // calls of HighestSeq and of Events
	open              atomic.Int64 // replays in progress
	down              atomic.Bool
	latency           atomic.Int64           // delay of each replay
	failEvery         atomic.Int64           // every n-th replay fails
	perEvent          atomic.Int64           // delay of each event
	beforeReplay      atomic.Pointer[func()] // called once
	betweenPages      atomic.Pointer[func()] // called once, after a replay has yielded 200 events
	damaged           sync.Map               // has a key for each uint64 number whose event fails its checksum
	hang              atomic.Bool            // replays of ids that end in "hung" block until their context is done
	hanging           atomic.Int64           // number of blocked replays
	prefix            string                 // prepended to the ids that Events yields
}

func (j *spy) HighestSeq(ctx context.Context, id string) (uint64, error) {
	j.heads.Add(1)
	if j.down.Load() {
		return 0, errDown
	}
	return j.Memory.HighestSeq(ctx, id)
}

var errDown = errors.New("the database is down")

func (j *spy) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	if strings.HasPrefix(id, "troupe.holds/") { // not a read of an entity
		return j.Memory.Replay(ctx, id, from, to)
	}
	count := j.replays.Add(1)
	if j.hang.Load() && strings.HasSuffix(id, "hung") {
		j.hanging.Add(1)
		<-ctx.Done()
		j.hanging.Add(-1)
	}
	if erase := j.beforeReplay.Swap(nil); erase != nil {
		(*erase)()
	}
	if latency := j.latency.Load(); latency > 0 {
		time.Sleep(time.Duration(latency))
	}
	if every := j.failEvery.Load(); every > 0 && count%every == 0 {
		return func(yield func(persistence.Event, error) bool) { yield(persistence.Event{}, errDown) }
	}
	return func(yield func(persistence.Event, error) bool) {
		j.open.Add(1)
		defer j.open.Add(-1)
		j.Memory.Replay(ctx, id, from, to)(func(e persistence.Event, err error) bool {
			if e.Seq == from+200 {
				if between := j.betweenPages.Swap(nil); between != nil {
					(*between)()
					j.Memory.Replay(ctx, id, e.Seq, to)(yield)
					return false
				}
			}
			if _, damaged := j.damaged.Load(e.Seq); damaged {
				yield(persistence.Event{}, persistence.ErrCorrupt)
				return false
			}
			if perEvent := j.perEvent.Load(); perEvent > 0 {
				time.Sleep(time.Duration(perEvent))
			}
			return yield(e, err)
		})
	}
}

func (j *spy) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	j.searches.Add(1)
	return func(yield func(persistence.Envelope, error) bool) {
		j.Memory.Events(ctx, f, after)(func(e persistence.Envelope, err error) bool {
			j.searched.Add(1)
			e.PersistenceID = j.prefix + e.PersistenceID
			return yield(e, err)
		})
	}
}

func (s *service) useSpy() *spy {
	journal := &spy{Memory: persistence.NewMemory()}
	s.cfg.Persistence.Journal = journal
	return journal
}
