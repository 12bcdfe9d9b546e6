package persistence_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/remind"
	"github.com/troupe-go/troupe/testkit"
)

var recordFormat = flag.Bool("format.record", false, "write the missing files of testdata/writes")

// instruction is a command that describes its own effect.
type instruction struct {
	actor.Returns[int]
	ID             persistence.CommandID
	Amounts        []int
	Tag            string
	Remind, Cancel string
	Delete, Refuse bool
}

func (i instruction) CommandID() persistence.CommandID { return i.ID }

// confirmable is an instruction that its receiver confirms, like a message of package delivery.
type confirmable struct {
	instruction
	confirmed func()
}

func (c confirmable) Confirm() { c.confirmed() }

// dueReminder is the delivery of a reminder.
type dueReminder struct {
	instruction
	row remind.Row
}

// obey returns the effect that a command describes. persist stores the command's amounts.
func obey[E any](command any, persist func(amounts []int) persistence.Effect[purse, E]) persistence.Effect[purse, E] {
	var effects persistence.Effects[purse, E]
	i := command.(interface{ spelled() instruction }).spelled()
	e := effects.None()
	switch {
	case i.Refuse:
		return effects.Refuse(errBroke)
	case i.Delete:
		e = effects.Delete()
	case len(i.Amounts) > 0:
		e = persist(i.Amounts)
	}
	if i.Tag != "" {
		e = e.Tag(i.Tag)
	}
	if i.Remind != "" {
		e = e.Remind(persistence.Reminder{Name: i.Remind, After: time.Hour})
	}
	if i.Cancel != "" {
		e = e.CancelReminder(i.Cancel)
	}
	if c, ok := command.(confirmable); ok {
		return e.Then(func(*actor.Context, purse) { c.Confirm() })
	}
	return persistence.ReplyAt(e, command.(actor.Request[int]), func(s purse, at persistence.Position) int { return 1000*int(at.Seq) + s.Balance })
}

func (i instruction) spelled() instruction { return i }

// obedientWallet is an event-sourced behaviour that follows instructions.
type obedientWallet struct{ wallet }

func (w obedientWallet) Decide(_ purse, command any) persistence.Effect[purse, event] {
	return obey(command, func(amounts []int) persistence.Effect[purse, event] {
		var events []event
		for _, amount := range amounts {
			events = append(events, deposited{amount})
		}
		return w.Persist(events...)
	})
}

// obedientState is a durable state that follows instructions.
type obedientState struct {
	persistence.StateEffects[purse]
}

func (b obedientState) Decide(s purse, command any) persistence.Effect[purse, purse] {
	return obey(command, func(amounts []int) persistence.Effect[purse, purse] {
		var states []purse
		for _, amount := range amounts {
			s.Balance += amount
			states = append(states, s)
		}
		return b.Effects.Persist(states...)
	})
}

// transcript is a store of events, snapshots and reminders that lists its writes.
type transcript struct {
	*persistence.Memory

	mu     sync.Mutex
	lines  []string
	rows   []remind.Row
	tokens int
}

// backgroundDelay is the virtual time by which background writes are delayed, so that they come after
// the appends of the same step.
const backgroundDelay = time.Millisecond

// settle waits until the background writes have finished.
func settle() {
	time.Sleep(time.Second)
	synctest.Wait()
}

func (s *transcript) printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

func (s *transcript) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	s.printf("  append to %s under %d", id, epoch.Count)
	for _, e := range events {
		s.printf("    %d %s %s %q %+q", e.Seq, e.Time.UTC().Format(time.TimeOnly), e.Name, e.Tags, e.Payload)
	}
	return s.Memory.Append(ctx, id, epoch, events)
}

func (s *transcript) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	time.Sleep(backgroundDelay)
	s.printf("  delete the events of %s to %d", id, seq)
	return s.Memory.DeleteTo(ctx, id, epoch, seq)
}

func (s *transcript) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	time.Sleep(backgroundDelay)
	s.printf("  snapshot %d under %d %s %s %+q", snap.Seq, snap.Epoch.Count, snap.Time.UTC().Format(time.TimeOnly), snap.Name, snap.Payload)
	return s.Memory.SaveSnapshot(ctx, snap)
}

func (s *transcript) DeleteSnapshots(ctx context.Context, id string, from, to uint64) error {
	s.printf("  delete the snapshots %d to %d", from, to)
	return s.Memory.DeleteSnapshots(ctx, id, from, to)
}

func (s *transcript) Add(_ context.Context, seq uint64, r remind.Reminder) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tokens++
	row := remind.Row{Name: r.Name, Token: fmt.Sprintf("token%d", s.tokens), Seq: seq, Once: true}
	s.rows = append(s.rows, row)
	return row.Token, nil
}

func (s *transcript) Remove(_ context.Context, token string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rows = slices.DeleteFunc(s.rows, func(row remind.Row) bool { return row.Token == token })
	return nil
}

func (s *transcript) Rows(context.Context) ([]remind.Row, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.rows), nil
}

func (*transcript) Delivered(command any) (remind.Row, bool) {
	due, ok := command.(dueReminder)
	return due.row, ok
}

func (*transcript) Confirmation() any { return "done" }

// features is one combination of the storage features of an actor.
type features struct {
	kind                       string // events, snapshots, retention, skip or state
	remembers, feed, reminders bool
}

func (f features) String() string {
	name := f.kind
	for i, enabled := range []bool{f.remembers, f.feed, f.reminders} {
		if enabled {
			name += []string{"-commands", "-feed", "-reminders"}[i]
		}
	}
	return name
}

// allFeatures returns the combinations that a Config allows.
func allFeatures() (all []features) {
	for _, kind := range []string{"events", "snapshots", "retention", "skip", "state"} {
		for bits := range 8 {
			f := features{kind, bits&1 != 0, bits&2 != 0, bits&4 != 0}
			if kind == "skip" && (f.remembers || f.reminders) || kind == "state" && f.reminders {
				continue
			}
			all = append(all, f)
		}
	}
	return all
}

// rehearsal runs an obedient actor in a bubble, and lets the actor finish each command before the next one.
type rehearsal struct {
	features
	t     *testing.T
	sys   *actor.System
	store *transcript
	epoch actor.Epoch
	ref   actor.Ref[any]
	inlet *relay.Inlet
}

func rehearse(t *testing.T, f features) *rehearsal {
	r := &rehearsal{features: f, t: t, sys: system(t), store: &transcript{Memory: persistence.NewMemory()}}
	r.restart()
	return r
}

func (r *rehearsal) config() persistence.Config[purse] {
	cfg := persistence.Config[purse]{ID: id, Journal: r.store, Epoch: r.epoch, StoreTraces: true, SkipRecovery: r.kind == "skip"}
	if r.kind == "snapshots" || r.kind == "retention" {
		cfg.Snapshots, cfg.SnapshotEvery, cfg.DeleteEvents = r.store, 4, r.kind == "retention"
	}
	if r.remembers {
		cfg.RememberCommands = 4
	}
	if r.reminders {
		cfg.Reminders = remind.Wrap(r.store)
	}
	return cfg
}

// restart replaces the actor by a new owner.
func (r *rehearsal) restart() {
	if r.epoch.Count > 0 {
		require.NoError(r.t, actor.GracefulStop(r.t.Context(), r.ref))
	}
	r.epoch.Count++
	r.store.printf("start")
	cfg := r.config()
	ref, err := actor.SpawnTyped(r.sys, "", func() actor.Receiver[any] {
		if r.kind == "state" {
			return persistence.NewState(obedientState{}, cfg)
		}
		return persistence.New(obedientWallet{}, cfg)
	})
	require.NoError(r.t, err)
	r.ref = ref
	r.inlet = relay.NewInlet(r.sys, relay.Entity{
		Runs:      func(actor.PID) bool { return true },
		Send:      func(msg any, from actor.PID) error { return ref.PID().Offer(msg, from) },
		Blameless: func(error) bool { return false },
	})
	settle()
}

// step records the writes that send causes, and the answer that it returns.
func (r *rehearsal) step(title string, send func() any) {
	r.store.printf("%s", title)
	answer := send()
	settle()
	rows, _ := r.store.Rows(r.t.Context())
	r.store.printf("  answer %v, reminders %v", answer, rows)
}

func (r *rehearsal) ask(title string, command any) {
	r.step(title, func() any {
		answer, err := actor.AskAs[any](r.t.Context(), r.ref.PID(), command)
		if errors.Is(err, persistence.ErrRepeated) {
			return "repeated"
		}
		require.NoError(r.t, err, title)
		return answer
	})
}

// deliver sends a command that is to be confirmed, and reports whether it was.
func (r *rehearsal) deliver(title string, i instruction) (confirmed bool) {
	r.step(title, func() any {
		r.ref.Tell(confirmable{i, func() { confirmed = true }})
		settle()
		return confirmed
	})
	return confirmed
}

// publish sends commands as a batch of a feed's records, if the actor has a feed.
func (r *rehearsal) publish(title, log string, offset int64, commands ...instruction) {
	if !r.feed {
		return
	}
	r.step(title, func() any {
		batch, feed := relay.Batch{Log: log}, testkit.NewProbe(r.t, r.sys)
		for i, command := range commands {
			batch.Items = append(batch.Items, relay.Item{Msg: command, At: relay.Position{Epoch: 1, Offset: offset + int64(i)}})
		}
		if first := r.inlet.Accept(batch, feed.PID()); first != nil {
			require.NoError(r.t, r.ref.PID().Offer(first.Message(), first.PID()))
		}
		return testkit.ExpectAs[relay.Result](feed)
	})
}

func adding(key string, number uint64, amounts ...int) instruction {
	return instruction{ID: persistence.CommandID{Key: key, Number: number}, Amounts: amounts}
}

// playEveryWrite causes each kind of write, and repeats commands after restarts and a deletion.
func (r *rehearsal) playEveryWrite() {
	r.ask("one event", adding("", 0, 1))
	r.ask("a key, two events, a tag", instruction{ID: persistence.CommandID{Key: "a"}, Amounts: []int{2, 3}, Tag: "vip"})
	r.ask("a trace", actor.WithTrace(adding("till", 1, 4), "trace"))
	r.deliver("a delivery", adding("producer", 7, 5))
	r.publish("records", "orders", 10, adding("", 0, 6), adding("b", 0, 7), instruction{})
	r.publish("a refused record", "refunds", 20, instruction{Refuse: true})
	r.publish("a new record with a repeated command", "orders", 13, adding("b", 0, 7))
	if r.reminders {
		r.ask("a reminder alone", instruction{Remind: "first"})
		r.ask("a reminder with a key", instruction{ID: persistence.CommandID{Key: "c"}, Amounts: []int{8}, Remind: "second"})
		r.publish("a record with reminders", "orders", 14,
			instruction{ID: persistence.CommandID{Key: "d"}, Amounts: []int{9}, Remind: "third", Cancel: "first"})
		r.ask("a due reminder", dueReminder{adding("", 0, 10), remind.Row{Name: "second", Token: "token2", Once: true}})
		r.ask("an outdated reminder", dueReminder{adding("", 0, 11), remind.Row{Name: "second", Token: "token2"}})
	}
	r.restart()
	r.deliver("the delivery again", adding("producer", 7, 5))
	r.publish("a record again", "orders", 11, adding("b", 0, 7))
	r.ask("the next number", adding("till", 2, 12))
	r.ask("a deletion", instruction{ID: persistence.CommandID{Key: "bye"}, Delete: true, Tag: "vip"})
	r.restart()
	r.ask("the deletion again", instruction{ID: persistence.CommandID{Key: "bye"}, Delete: true})
	r.ask("the number again", adding("till", 2, 12))
	r.publish("the record without events again", "orders", 12, adding("", 0, 13))
	r.publish("the refused record again", "refunds", 20, adding("", 0, 14))
	r.ask("a key after the deletion", adding("e", 0, 15))
	if r.kind == "state" {
		r.ask("enough states to delete the earlier ones", adding("", 0, slices.Repeat([]int{1}, 16)...))
	}
	r.publish("a record that deletes", "orders", 15, instruction{Delete: true})
	r.restart()
	r.ask("the balance", instruction{})
}

// Other releases read the bytes in testdata/writes. So a file changes only together with a new fixture of stored data, and
// with a test that the previous release can read the new bytes.
func TestEveryCombinationOfFeaturesWritesTheRecordedBytes(t *testing.T) {
	for _, f := range allFeatures() {
		t.Run(f.String(), func(t *testing.T) {
			var written string
			synctest.Test(t, func(t *testing.T) {
				r := rehearse(t, f)
				r.playEveryWrite()
				written = strings.Join(r.store.lines, "\n") + "\n"
			})
			file := filepath.Join("testdata", "writes", f.String()+".txt")
			if _, err := os.Stat(file); err != nil && *recordFormat {
				require.NoError(t, os.WriteFile(file, []byte(written), 0o600))
			}
			recorded, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, strings.Split(string(recorded), "\n"), strings.Split(written, "\n"))
		})
	}
}
