package gathertest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/remind"
	"github.com/troupe-go/troupe/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type (
	// do is the only command. What selects the effect, and Key is the command's id.
	do struct {
		actor.Returns[tally]
		What, Key string
	}
	did struct{ What, Padding string }
	// tally is both the state and the reply. It counts the events under the key "n".
	tally map[string]int
	// tooFew is an error that refers to the state.
	tooFew struct{ Have tally }
	// unregistered is an event that can't be stored.
	unregistered struct{}
)

func (d do) CommandID() persistence.CommandID { return persistence.CommandID{Key: d.Key} }
func (e tooFew) Error() string                { return fmt.Sprint("few", e.Have["n"]) }

var errRefused = errors.New("refused")

// counter is an event-sourced behaviour. Its Evolve changes the state in place, and its replies are the
// state itself, so a reply that isn't copied shows the effect of later commands.
type counter struct {
	persistence.Effects[tally, any]
	*fixture
}

func (counter) InitialState() tally { return tally{} }

func (counter) Evolve(s tally, event any) tally {
	s["n"]++
	if event.(did).What == "break" {
		panic("in Evolve")
	}
	return s
}

func (b counter) Decide(s tally, c do) persistence.Effect[tally, any] {
	stores := b.Persist(did{What: c.What})
	switch c.What {
	case "two":
		stores = b.Persist(did{What: "first"}, did{What: "second"})
	case "large":
		stores = b.Persist(did{Padding: strings.Repeat("x", 400<<10)})
	case "unstorable":
		stores = b.Persist(unregistered{})
	case "remind":
		stores = stores.Remind(persistence.Reminder{Name: "r", After: time.Hour})
	case "cancel":
		stores = stores.CancelReminder("r")
	}
	return decide(b.fixture, s, c, stores)
}

// Signal notes the state that the behaviour sees when a snapshot has been saved.
func (b counter) Signal(ctx *actor.Context, s tally, signal any) {
	if _, saved := signal.(persistence.SnapshotSaved); saved || signal == "signal" {
		b.note(&b.signals, fmt.Sprint(s["n"]))
	}
}

// wholeCounter is the same behaviour as a durable state.
type wholeCounter struct {
	persistence.StateEffects[tally]
	*fixture
}

func (wholeCounter) InitialState() tally { return tally{} }

func (b wholeCounter) Decide(s tally, c do) persistence.Effect[tally, tally] {
	return decide(b.fixture, s, c, b.Persist(tally{"n": s["n"] + 1}))
}

// decide returns the effect of c. The effect stores is the one that counts the command.
func decide[E any](f *fixture, s tally, c do, stores persistence.Effect[tally, E]) persistence.Effect[tally, E] {
	f.note(&f.decided, fmt.Sprint(c.What, s["n"]))
	var b persistence.Effects[tally, E]
	effect := stores
	switch c.What {
	case "read":
		return persistence.Reply(b.None(), c, f.expose(s))
	case "refuse":
		return b.Refuse(errRefused)
	case "few":
		return b.Refuse(tooFew{f.expose(s)})
	case "unhandled":
		return b.Unhandled()
	case "panic":
		panic("in Decide")
	case "exit":
		runtime.Goexit()
	case "slow":
		time.Sleep(100 * time.Millisecond)
	case "badreply":
		return persistence.ReplyWith(stores, c, func(tally) tally { panic("in the reply") })
	case "then":
		return stores.Then(func(ctx *actor.Context, s tally) { ctx.Reply(maps.Clone(s)) })
	case "at":
		return persistence.ReplyAt(stores, c, func(_ tally, at persistence.Position) tally { return tally{"n": int(at.Seq)} })
	case "stash":
		if s["n"]%4 != 0 {
			return b.Stash()
		}
	case "unstash":
		effect = stores.ThenUnstash()
	case "delete":
		effect = b.Delete()
	case "stop":
		effect = stores.ThenStop()
	}
	return persistence.ReplyWith(effect, c, f.expose)
}

// fixture runs one entity, and records all that can be observed of it. A test sets the first group of
// fields, and calls run.
type fixture struct {
	system       actor.Config
	config       persistence.Config[tally] // CommandsPerAppend defaults to 100; 1 turns it off
	options      []actor.SpawnOption
	durableState bool
	// sharesState makes the replies refer to the entity's state. Only a gathering copies them, so the
	// test must then send no command after one that is the last of its append.
	sharesState bool
	eventsMax   int                                           // if positive, the journal refuses larger appends
	failures    map[int]error                                 // errors of the appends, which are numbered from 1
	wrapJournal func(persistence.Journal) persistence.Journal // may be nil

	t       *testing.T
	sys     *actor.System
	logs    *testkit.Logs
	memory  *persistence.Memory
	entity  actor.PID
	sender  actor.PID // records the replies in answers
	started time.Time // when the entity's first recovery ends

	mu        sync.Mutex
	answers   []string // each reply, and the milliseconds since started, as in "2@3"
	decided   []string // each call of Decide, with the count that it has seen
	signals   []string
	appends   []int // the number of events in each append, including failed ones
	events    []persistence.Event
	snapshots []uint64
	reminders []string // changes to the reminder store
}

const (
	entityID   = "counter/1"
	commitTime = 3 * time.Millisecond
)

// run starts the entity, and calls test. The entity recovers for a millisecond, so whatever test sends
// at once is waiting when the first command is decided.
func (f *fixture) run(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		f.t, f.logs, f.memory = t, testkit.NewLogs(t), persistence.NewMemory()
		f.system.Logger = f.logs.Logger()
		f.sys = testkit.New(t, f.system)
		registry := f.sys.Registry()
		require.NoError(t, errors.Join(codec.Register[did](registry, "did"), codec.Register[tally](registry, "tally")))
		f.sender = testkit.Must(f.sys.Spawn("sender", func() actor.Actor { return actor.Func(f.record) }))
		f.started = time.Now().Add(time.Millisecond)
		f.entity = f.spawn()
		test(t)
		f.settle()
	})
}

func (f *fixture) spawn() actor.PID {
	cfg, store := f.config, journal{f.memory, f}
	cfg.ID, cfg.Journal = entityID, store
	if f.wrapJournal != nil {
		cfg.Journal = f.wrapJournal(store)
	}
	if cfg.CommandsPerAppend == 0 {
		cfg.CommandsPerAppend = 100
	}
	if cfg.SnapshotEvery > 0 {
		cfg.Snapshots = store
	}
	if !f.durableState {
		cfg.Reminders = remind.Wrap(reminderStore{f})
	}
	return testkit.Must(actor.SpawnTyped(f.sys, "", func() actor.Receiver[do] {
		if f.durableState {
			return persistence.NewState(wholeCounter{fixture: f}, cfg)
		}
		return persistence.New(counter{fixture: f}, cfg)
	}, f.options...)).PID()
}

// send sends the commands in text, which are separated by spaces. "add/k" is the command add with the
// id k.
func (f *fixture) send(text string) {
	for word := range strings.FieldsSeq(text) {
		_ = f.entity.TellFrom(parse(word), f.sender) // the entity may have stopped
	}
}

func parse(word string) do {
	what, key, _ := strings.Cut(word, "/")
	return do{What: what, Key: key}
}

// passTime waits for d in the virtual time of [fixture.run].
func passTime(d time.Duration) { time.Sleep(d) }

// settle lets the entity finish its work.
func (f *fixture) settle() {
	time.Sleep(10 * time.Second)
	synctest.Wait()
}

func (f *fixture) expose(state tally) tally {
	if f.sharesState {
		return state
	}
	return maps.Clone(state)
}

func (f *fixture) record(ctx *actor.Context) {
	text := fmt.Sprint(ctx.Message())
	switch m := ctx.Message().(type) {
	case tally:
		text = fmt.Sprint(m["n"])
	case actor.Failure:
		text = describe(m.Err)
	}
	f.note(&f.answers, fmt.Sprint(text, "@", time.Since(f.started).Milliseconds()))
}

func describe(err error) string {
	_, panicked := errors.AsType[*actor.PanicError](err)
	switch {
	case panicked:
		return "panic"
	case errors.Is(err, errRefused):
		return "refused"
	case errors.Is(err, persistence.ErrInDoubt):
		return "doubt"
	case errors.Is(err, persistence.ErrUnavailable):
		return "failed"
	case errors.Is(err, codec.ErrUnregistered):
		return "unstorable"
	case errors.Is(err, persistence.ErrRepeated):
		return "repeated"
	}
	return err.Error()
}

func (f *fixture) note(list *[]string, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*list = append(*list, text)
}

// expect waits until the entity is idle, and checks its answers and the sizes of its appends.
func (f *fixture) expect(answers string, appends ...int) {
	f.t.Helper()
	f.settle()
	require.Equal(f.t, answers, strings.Join(f.answers, " "))
	require.Equal(f.t, appends, f.appends)
}

// journal is a store with slow writes, which it records in its fixture.
type journal struct {
	persistence.Store
	f *fixture
}

func (j journal) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	time.Sleep(time.Millisecond)
	return j.Store.Claim(ctx, id, epoch)
}

func (j journal) CheckAppendLimits(_ string, events []persistence.Event) error {
	if j.f.eventsMax > 0 && len(events) > j.f.eventsMax {
		return persistence.ErrInvalid
	}
	return nil
}

func (j journal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	time.Sleep(commitTime)
	if id != entityID {
		return j.Store.Append(ctx, id, epoch, events)
	}
	j.f.mu.Lock()
	defer j.f.mu.Unlock()
	j.f.appends = append(j.f.appends, len(events))
	failure := j.f.failures[len(j.f.appends)]
	if errors.Is(failure, persistence.ErrUnavailable) {
		return failure
	}
	err := j.Store.Append(ctx, id, epoch, events)
	if err == nil {
		j.f.events = append(j.f.events, slices.Clone(events)...)
	}
	return errors.Join(err, failure)
}

func (j journal) SaveSnapshot(ctx context.Context, s persistence.Snapshot) error {
	time.Sleep(time.Millisecond)
	j.f.mu.Lock()
	j.f.snapshots = append(j.f.snapshots, s.Seq)
	j.f.mu.Unlock()
	return j.Store.SaveSnapshot(ctx, s)
}

// reminderStore records which reminders are added. The command "due" delivers a reminder that is no
// longer set.
type reminderStore struct{ f *fixture }

func (r reminderStore) Add(_ context.Context, seq uint64, reminder remind.Reminder) (string, error) {
	token := fmt.Sprint(reminder.Name, seq)
	r.f.note(&r.f.reminders, token)
	return token, nil
}

func (reminderStore) Remove(context.Context, string) error       { return nil }
func (reminderStore) Rows(context.Context) ([]remind.Row, error) { return nil, nil }
func (reminderStore) Confirmation() any                          { return "done" }

func (reminderStore) Delivered(command any) (remind.Row, bool) {
	if c, _ := command.(*do); c.What == "due" {
		return remind.Row{Name: "r", Token: "outdated", Once: true}, true
	}
	return remind.Row{}, false
}
