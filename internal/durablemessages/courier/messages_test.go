package courier_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// The entities of these tests keep a list of words. Each command specifies what Decide does.
type (
	wordCommand interface{ isWordCommand() }
	// say makes an entity store Word, unless that is empty, and send the commands of Then.
	say struct {
		actor.Returns[struct{}]
		Word    string
		Then    []forwarding
		Deletes bool
		Key     string
	}
	forwarding struct {
		Type, ID string
		Say      say
		Returns  bool
	}
	// unsaid is the command that IfRefused returns to the sender.
	unsaid struct {
		persistence.Refusal
		Word string
	}
	getWords struct{ actor.Returns[words] }
	// sendOnly makes an entity store a word and send a message that the test has prepared.
	sendOnly struct{ actor.Returns[struct{}] }
	words    struct{ List []string }
)

func (say) isWordCommand()      {}
func (unsaid) isWordCommand()   {}
func (getWords) isWordCommand() {}
func (sendOnly) isWordCommand() {}

func (s say) CommandID() persistence.CommandID { return persistence.CommandID{Key: s.Key} }

// speakers is the behaviour of these entities. Words that begin with a question mark get the treatment
// that the test has set.
type speakers struct {
	persistence.Effects[words, words]
	treatment atomic.Value // a string
	prepared  persistence.Message
	custom    func() persistence.Effect[words, words] // used if treatment is "custom"

	mu      sync.Mutex
	decided map[string]int
	carried []string
}

func (s *speakers) Evolve(_, next words) words {
	if slices.Contains(next.List, "!") {
		panic("a bug in Evolve")
	}
	return next
}

func (s *speakers) Decide(state words, command wordCommand) persistence.Effect[words, words] {
	with := func(word string) words { return words{append(slices.Clip(state.List), word)} }
	switch c := command.(type) {
	case getWords:
		return persistence.Reply(s.None(), c, state)
	case unsaid:
		return s.Persist(with(c.Word + ": " + c.Reason))
	case sendOnly:
		return persistence.Reply(s.Persist(with("sent")).Send(s.prepared), c, struct{}{})
	}
	c := command.(say)
	s.mu.Lock()
	s.decided[c.Word]++
	s.mu.Unlock()
	if strings.HasPrefix(c.Word, "?") {
		switch s.treatment.Load() {
		case "refuse":
			return s.Refuse(errors.New("no"))
		case "unhandled":
			return s.Unhandled()
		case "none":
			return s.None()
		case "stash":
			return s.Stash()
		case "temporary":
			return s.Refuse(fmt.Errorf("later: %w", feed.ErrTemporary))
		case "slow":
			time.Sleep(400 * time.Millisecond)
		case "custom":
			return s.custom()
		case "panic":
			panic("a bug")
		}
	}
	effect := s.None()
	if c.Word != "" {
		effect = s.Persist(with(c.Word)).Tag("has " + c.Word)
	}
	if c.Deletes {
		effect = s.Delete()
	}
	for _, f := range c.Then {
		m := persistence.Outbox[wordCommand]{Type: f.Type}.To(f.ID, f.Say)
		if f.Returns {
			m = m.IfRefused(unsaid{Word: f.Say.Word})
		}
		effect = effect.Send(m)
	}
	return persistence.Reply(effect, c, struct{}{}).Then(func(ctx *actor.Context, _ words) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.carried = append(s.carried, fmt.Sprint(c.Word, " ", ctx.Trace(), " ", actor.MetadataOf(ctx).Get("tenant")))
	})
}

func (s *speakers) decisions(word string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.decided[word]
}

// conversation is a node with an event-sourced type, "log", and a durable state, "state", which may send to each other.
type conversation struct {
	*troupetest.Node
	*speakers
	t          *testing.T
	types      map[string]*troupe.Entities[wordCommand]
	undeclared bool
	retired    string // a type that setup leaves out
	faults     journalFaults
	journal    repair.Store // replaces the node's journal, unless it is nil
	config     troupe.OutboxConfig
	busyMax    map[string]int // BusyMax of the outboxes, by the type of their receivers
}

var wordTypes = []string{"log", "state"}

func (c *conversation) startedTypes() []string {
	return slices.DeleteFunc(slices.Clone(wordTypes), func(name string) bool { return name == c.retired })
}

func (c *conversation) setup(n *troupe.Node) (err error) {
	err = n.Register(troupe.Named[say]("test.Say.v1"), troupe.Named[unsaid]("test.Unsaid.v1"), troupe.Named[getWords]("test.GetWords.v1"),
		troupe.Named[sendOnly]("test.SendOnly.v1"), troupe.Named[words]("test.Words.v1"))
	if err != nil {
		return err
	}
	var logs, states troupe.EntityConfig[words, wordCommand]
	logs.Persistence = persistence.Config[words]{SnapshotEvery: 2, SnapshotsKept: 1, DeleteEvents: true, RememberCommands: 10}
	states.Persistence.RememberCommands = 10
	journal := c.journal
	if journal == nil {
		journal = faultyJournal{n.Backend().Store.(repair.Store), &c.faults}
	}
	logs.Persistence.Journal, logs.Persistence.Snapshots, states.Persistence.Journal = journal, journal, journal
	if c.retired != "log" {
		c.types["log"], err = troupe.EventSourced[words, wordCommand, words](n, "log", c.speakers, logs)
	}
	if c.retired != "state" && err == nil {
		c.types["state"], err = troupe.DurableState[words, wordCommand](n, "state", c.speakers, states)
	}
	if err != nil || c.undeclared {
		return err
	}
	for _, from := range c.startedTypes() {
		for _, to := range c.startedTypes() {
			cfg := c.config
			cfg.BusyMax = c.busyMax[to]
			if _, err := troupe.Outbox[wordCommand](n, from, to, cfg); err != nil {
				return err
			}
		}
	}
	return nil
}

// converse runs a test for each combination of the kinds of sender and receiver.
func converse(t *testing.T, test func(c *conversation, from, to string)) {
	for _, from := range wordTypes {
		for _, to := range wordTypes {
			t.Run(from+" to "+to, func(t *testing.T) {
				converseOnce(t, func(c *conversation) { test(c, from, to) })
			})
		}
	}
}

func converseOnce(t *testing.T, test func(c *conversation)) {
	synctest.Test(t, func(t *testing.T) {
		c := newConversation(t)
		c.Node = troupetest.Start(t, c.setup)
		test(c)
	})
}

func newConversation(t *testing.T) *conversation {
	return &conversation{t: t, speakers: &speakers{decided: map[string]int{}}, types: map[string]*troupe.Entities[wordCommand]{}}
}

// pass lets virtual time pass.
func (c *conversation) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c *conversation) try(kind, id string, command say) error {
	_, err := actor.Ask(c.t.Context(), c.types[kind].Ref(id), command)
	return err
}

// send makes the entity "sender" send words without storing an event.
func (c *conversation) send(from, to, id string, returns bool, list ...string) {
	c.t.Helper()
	var command say
	for _, word := range list {
		command.Then = append(command.Then, forwarding{to, id, say{Word: word}, returns})
	}
	require.NoError(c.t, c.try(from, "sender", command))
}

func (c *conversation) wordsOf(kind, id string) []string {
	c.t.Helper()
	got, err := actor.Ask(c.t.Context(), c.types[kind].Ref(id), getWords{})
	require.NoError(c.t, err)
	return got.List
}

func (c *conversation) outbox(senders string) *courier.Outbox {
	return courier.Outboxes(c.System())[slices.Index(c.startedTypes(), senders)]
}

func (c *conversation) status(senders string) courier.Status {
	c.t.Helper()
	status, err := c.outbox(senders).Status(c.t.Context())
	require.NoError(c.t, err)
	return status
}

// command sends a command to the projection of a courier.
func (c *conversation) command(senders string, command actor.Request[projection.Status]) {
	c.t.Helper()
	c.pass(time.Second)
	running := projection.Running(c.System())
	_, err := actor.Ask(c.t.Context(), running[slices.Index(c.startedTypes(), senders)].Ref, command)
	require.NoError(c.t, err)
}

// stored counts the events that a persistence id still has.
func (c *conversation) stored(id string) (count int) {
	for _, err := range c.Backend().Store.Replay(c.t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(c.t, err)
		count++
	}
	return count
}

func TestADurableMessageHasOneDecisionHoweverOftenItComes(t *testing.T) {
	for _, treatment := range []string{"refuse", "unhandled", "none"} {
		t.Run(treatment, func(t *testing.T) {
			converse(t, func(c *conversation, from, to string) {
				c.treatment.Store(treatment)
				require.NoError(c.t, c.try(from, "sender", say{Word: "own"}))
				c.send(from, to, "new", true, "?first")
				c.send(from, to, "old", true, "a", "b", "?last")
				c.pass(5 * time.Second)

				c.treatment.Store("accept")
				c.Restart()
				c.command(from, projection.Rewind{})
				c.command(to, projection.Rewind{})
				c.send(from, to, "old", true, "c")
				c.pass(5 * time.Second)

				require.Empty(c.t, c.wordsOf(to, "new"))
				require.Equal(c.t, []string{"a", "b", "c"}, c.wordsOf(to, "old"))
				require.Equal(c.t, []int{1, 1}, []int{c.decisions("?first"), c.decisions("?last")})
				reason := map[string]string{"refuse": "no", "unhandled": "the entity doesn't handle the command courier_test.say"}[treatment]
				want := []string{"own", "?first: " + reason, "?last: " + reason}
				if treatment == "none" {
					want = want[:1]
				}
				require.ElementsMatch(c.t, want, c.wordsOf(from, "sender"))
			})
		})
	}
}

func TestARefusalWithoutIfRefusedIsADeadLetter(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.treatment.Store("refuse")
		for range courier.ListMax + 20 {
			c.send(from, to, "receiver", false, "?word")
		}
		c.pass(5 * time.Second)
		require.EqualValues(c.t, courier.ListMax+20, c.status(to).DeadLetters)
		c.Restart()
		c.pass(time.Second)

		letters, err := c.outbox(to).DeadLetters(c.t.Context())
		require.NoError(c.t, err)
		require.Len(c.t, letters, courier.ListMax)
		got := letters[0]
		require.Equal(c.t, []string{from + "/sender", to + "/receiver", "test.Say.v1", "no"}, []string{got.From.String(), got.To.String(), got.Command, got.Reason})
	})
}

func TestAStuckReceiverDelaysOnlyItsOwnMessages(t *testing.T) {
	short.Skip(t, "it is a stress test")
	for _, treatment := range []string{"panic", "stash", "temporary"} {
		t.Run(treatment, func(t *testing.T) {
			converse(t, func(c *conversation, from, to string) {
				c.treatment.Store(treatment)
				c.send(from, to, "stuck", true, "?a", "b")
				c.send(from, to, "healthy", true, "x")
				c.pass(time.Second)
				require.Equal(c.t, []string{"x"}, c.wordsOf(to, "healthy"))

				require.NoError(c.t, c.try(from, "sender", say{Deletes: true, Then: []forwarding{{to, "stuck", say{Word: "c"}, true}}}))
				c.pass(2 * time.Minute)
				c.Restart()
				c.pass(time.Minute)
				require.LessOrEqual(c.t, c.stored(from+"/sender"), 3, "the parked messages don't hold the erasure")
				status := c.status(from)
				require.Zero(c.t, status.Lag)
				require.GreaterOrEqual(c.t, status.StuckFor, 3*time.Minute)
				require.EqualValues(c.t, 3, status.Stuck[0].Parked)
				c.send(from, to, "stuck", true, "d")

				c.treatment.Store("accept")
				c.pass(time.Minute)
				require.Equal(c.t, []string{"?a", "b", "c", "d"}, c.wordsOf(to, "stuck"))
				require.Empty(c.t, c.status(from).Stuck)
				require.Zero(c.t, c.stored(outbox.ParkedID(from, outbox.Address{Type: to, ID: "stuck"})))
			})
		})
	}
}

func TestAnOperatorListsRetriesAndRejectsStuckMessages(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		ctx, stuck := c.t.Context(), outbox.Address{Type: to, ID: "stuck"}
		c.treatment.Store("stash")
		c.send(from, to, "stuck", true, "?a", "b", "?c")
		c.pass(time.Minute)
		c.send(from, to, "stuck", true, "?d")
		c.pass(time.Second)
		messages, err := c.outbox(from).Messages(ctx, stuck)
		require.NoError(c.t, err)
		require.Len(c.t, messages, 4)
		err = c.outbox(from).Retry(ctx, stuck)
		require.ErrorIs(c.t, err, courier.ErrAttempt)
		require.ErrorContains(c.t, err, "stashed")

		require.NoError(c.t, c.outbox(from).Reject(ctx, stuck, messages[0].Offset))
		c.pass(time.Second)
		require.Equal(c.t, []string{"b"}, c.wordsOf(to, "stuck"))
		require.NoError(c.t, c.outbox(from).Reject(ctx, stuck, messages[2].Offset))
		c.pass(time.Minute)
		c.treatment.Store("accept")
		require.NoError(c.t, c.outbox(from).Retry(ctx, stuck))

		require.Equal(c.t, []string{"b", "?d"}, c.wordsOf(to, "stuck"))
		rejected := ": " + persistence.ErrRejected.Error()
		require.Equal(c.t, []string{"?a" + rejected, "?c" + rejected}, c.wordsOf(from, "sender"))
	})
}

func TestDeletionsWaitForMessagesAlsoOnANodeWithoutTheOutbox(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	converse(t, func(c *conversation, from, to string) {
		c.command(from, projection.Pause{})
		c.send(from, to, "receiver", false, "a")
		churn := func() {
			for range 20 {
				require.NoError(c.t, c.try(from, "sender", say{Word: "own"}))
				c.pass(time.Second)
			}
			require.NoError(c.t, c.try(from, "sender", say{Deletes: true}))
			c.pass(time.Minute)
		}
		churn()
		c.send(from, to, "receiver", false, "b")
		c.undeclared = true
		c.Restart()
		churn()
		require.Empty(c.t, c.wordsOf(to, "receiver"))

		c.undeclared = false
		c.Restart()
		c.command(from, projection.Resume{})
		c.pass(time.Minute)
		require.Equal(c.t, []string{"a", "b"}, c.wordsOf(to, "receiver"))
		require.LessOrEqual(c.t, c.stored(from+"/sender"), 3, "the erasure is complete")

		c.send(from, to, "receiver", false, "c")
		c.pass(time.Minute)
		c.undeclared = true
		c.Restart()
		churn()
		require.LessOrEqual(c.t, c.stored(from+"/sender"), 3, "delivered messages hold nothing")
	})
}

func TestARepeatedMessageDoesNotRestoreADeletedReceiver(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		c.command(from, projection.Pause{})
		c.send(from, to, "receiver", false, "a", "b", "c")
		require.NoError(c.t, c.try(from, "other", say{Then: []forwarding{{to, "receiver", say{Deletes: true}, false}, {to, "receiver", say{Word: "d"}, false}}}))
		c.command(from, projection.Resume{})
		c.pass(5 * time.Second)
		c.Restart()
		c.command(from, projection.Rewind{})
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"d"}, c.wordsOf(to, "receiver"))
	})
}

func TestARepeatedCommandSendsOnce(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		command := say{Key: "outer", Then: []forwarding{
			{to, "receiver", say{Word: "plain"}, false}, {to, "receiver", say{Word: "keyed", Key: "inner"}, false}, {to, "receiver", say{Word: "keyed", Key: "inner"}, false},
		}}
		require.NoError(c.t, c.try(from, "sender", command))
		c.Restart()
		require.NoError(c.t, c.try(from, "sender", command))
		c.pass(5 * time.Second)
		require.Equal(c.t, []string{"plain", "keyed"}, c.wordsOf(to, "receiver"))
	})
}

func TestTheTraceAndTheMetadataPassThroughADurableMessage(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		ctx, err := actor.WithMetadata(c.t.Context(), "tenant", "acme")
		require.NoError(c.t, err)
		_, err = actor.Ask(ctx, c.types[from].Ref("sender"), say{Word: "first", Then: []forwarding{{to, "receiver", say{Word: "second"}, false}}})
		require.NoError(c.t, err)
		c.types[from].Ref("sender").PID().Tell(actor.WithTrace(say{Then: []forwarding{{to, "receiver", say{Word: "traced"}, false}}}, "trace-1"))
		c.pass(time.Second)
		c.send(from, to, "receiver", false, "third")
		c.pass(time.Second)
		require.Subset(c.t, c.carried, []string{"second  acme", "traced trace-1 ", "third  "})
	})
}

type unregisteredWord struct{}

func (unregisteredWord) isWordCommand() {}

func TestAMessageThatCannotBeDeliveredRefusesItsCommand(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		box := persistence.Outbox[wordCommand]{Type: to}
		for want, m := range map[string]persistence.Message{
			"call troupe.Outbox":     persistence.Outbox[wordCommand]{}.To("id", say{}),
			"unregisteredWord":       box.To("id", unregisteredWord{}),
			"1 to 170 bytes":         box.To("", say{}),
			"without zero bytes":     box.To("a\x00", say{}),
			"<nil>":                  box.To("id", nil),
			"IfRefused: invalid":     box.To("id", say{}).IfRefused(words{}),
			"at most 1000000":        box.To("id", say{Word: strings.Repeat("x", 600_000)}).IfRefused(say{Word: strings.Repeat("x", 600_000)}),
			"only courier_test.word": {Type: to, ID: "id", Command: words{}},
		} {
			c.prepared = m
			_, err := actor.Ask(c.t.Context(), c.types[from].Ref("sender"), sendOnly{})
			require.ErrorContains(c.t, err, want)
		}
		require.Zero(c.t, c.stored(from+"/sender"))
	})
}

// learnOfLag keeps sending until the node has known of a lag for three seconds. No command may be
// refused before that.
func (c *conversation) learnOfLag(from, to string) {
	for range 4 {
		c.send(from, to, "other", false, "")
		c.pass(time.Second)
	}
}

func TestALaggingCourierRefusesOnlyCommandsFromOutsideThatSend(t *testing.T) {
	converse(t, func(c *conversation, from, to string) {
		sending := say{Then: []forwarding{{to, "receiver", say{Word: "a"}, false}}}
		c.command(from, projection.Pause{})
		require.NoError(c.t, c.try(from, "sender", sending))
		c.pass(2 * time.Minute)
		c.learnOfLag(from, to)
		err := c.try(from, "sender", sending)
		require.ErrorIs(c.t, err, actor.ErrOverloaded)
		require.True(c.t, troupe.NotDone(err))
		require.NoError(c.t, c.try(from, "sender", say{Word: "own"}))
		want := []string{"a"}
		if from != to {
			require.NoError(c.t, c.try(to, "other", say{Then: []forwarding{{from, "sender", sending, false}}}))
			c.pass(time.Second)
			require.Equal(c.t, 0, c.status(to).StuckReceivers+c.status(to).Moving)
			want = append(want, "a")
		}

		c.command(from, projection.Resume{})
		c.pass(10 * time.Second)
		require.Equal(c.t, want, c.wordsOf(to, "receiver"))
		require.NoError(c.t, c.try(from, "sender", sending))
	})
}

func TestAStateThatIsStoredAgainKeepsItsTags(t *testing.T) {
	converse(t, func(c *conversation, from, _ string) {
		require.NoError(c.t, c.try("state", "receiver", say{Word: "own"}))
		for range 2 {
			c.send(from, "state", "receiver", false, slices.Repeat([]string{""}, 20)...)
			c.pass(5 * time.Second)
			c.Restart()
		}
		tagged := 0
		for _, err := range c.Backend().Store.Events(c.t.Context(), persistence.Filter{Tag: "has own"}, persistence.Offset{}) {
			require.NoError(c.t, err)
			tagged++
		}
		require.Positive(c.t, tagged)
		first, err := c.Backend().Store.OffsetOf(c.t.Context(), "state/receiver", 1)
		require.NoError(c.t, err)
		require.Zero(c.t, first, "the first state is deleted")
	})
}

func TestAnEntityThatHasNeverSentDeletesWithoutItsCourier(t *testing.T) {
	converse(t, func(c *conversation, from, _ string) {
		c.command(from, projection.Pause{})
		require.NoError(c.t, c.try(from, "quiet", say{Word: "own"}))
		require.NoError(c.t, c.try(from, "quiet", say{Deletes: true}))
		first, err := c.Backend().Store.OffsetOf(c.t.Context(), from+"/quiet", 1)
		require.NoError(c.t, err)
		require.Zero(c.t, first)
	})
}

func TestATruncationKeepsOrRemovesAMessageTogetherWithItsEvents(t *testing.T) {
	converse(t, func(c *conversation, _, _ string) {
		const from, to = "state", "state" // the other type deletes its first events
		store := c.Backend().Store.(repair.Store)
		for _, word := range []string{"first", "second"} {
			require.NoError(c.t, c.try(from, "sender", say{Word: word, Then: []forwarding{{to, "receiver", say{Word: word}, false}}}))
			c.pass(time.Second)
		}
		for _, id := range []string{from + "/sender", to + "/receiver"} {
			highest, err := store.HighestSeq(c.t.Context(), id)
			require.NoError(c.t, err)
			lost, err := repair.Truncate(c.t.Context(), store, id, highest-1, false)
			require.NoError(c.t, err)
			require.EqualValues(c.t, map[bool]int{true: 3, false: 2}[strings.HasSuffix(id, "sender")], lost)
			lost, err = repair.Truncate(c.t.Context(), store, id, highest-lost, false)
			require.NoError(c.t, err)
			require.Less(c.t, lost, highest, "the first append stays")
		}
	})
}
