package courier_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
)

type wordEffect = persistence.Effect[words, words]

var wordEffects persistence.Effects[words, words]

// treatWith makes Decide return an effect for the words that begin with a question mark.
func (c *conversation) treatWith(effect func() wordEffect) {
	c.custom = effect
	c.treatment.Store("custom")
}

func TestAnEffectWithInvalidDataReturnsTheMessageIfThatLosesNothing(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	box, stores := persistence.Outbox[wordCommand]{Type: "log"}, wordEffects.Persist(words{[]string{"wrong"}})
	for name, effect := range map[string]wordEffect{
		"an empty id":              stores.Send(box.To("", say{})),
		"an empty id in a refusal": wordEffects.Refuse(errors.New("no")).Send(box.To("", say{})),
		"a deletion":               wordEffects.Delete().Send(box.To("a\x00", say{})),
		"too many events":          wordEffects.Persist(make([]words, journals.AppendMax+1)...),
		"a large event":            wordEffects.Persist(words{[]string{strings.Repeat("x", persistence.PayloadMax+1)}}),
		"a large message":          stores.Send(box.To("id", say{Word: strings.Repeat("x", outbox.SizeMax+1)})),
		"an empty tag":             stores.Tag(""),
	} {
		for _, to := range wordTypes {
			t.Run(name+" in a "+to, func(t *testing.T) {
				converseOnce(t, func(c *conversation) {
					c.treatWith(func() wordEffect { return effect })
					c.send("log", to, "returns", true, "a", "?bad", "b")
					c.send("log", to, "keeps", false, "?kept", "b")
					c.pass(2 * time.Second)
					require.Equal(c.t, []string{"a", "b"}, c.wordsOf(to, "returns"))
					require.Len(c.t, c.wordsOf("log", "sender"), 1)
					require.Empty(c.t, c.wordsOf(to, "keeps"))

					c.treatment.Store("accept")
					c.pass(10 * time.Second)
					require.Equal(c.t, []string{"?kept", "b"}, c.wordsOf(to, "keeps"))
				})
			})
		}
	}
}

func TestAMistakeInTheSetupDoesNotReturnAMessage(t *testing.T) {
	none := wordEffects.None()
	for name, effect := range map[string]wordEffect{
		"no outbox":               none.Send(persistence.Outbox[wordCommand]{Type: "other"}.To("id", say{})),
		"an unregistered command": none.Send(persistence.Outbox[wordCommand]{Type: "log"}.To("id", unregisteredWord{})),
		"a command of no entity":  none.Send(persistence.Message{Type: "log", ID: "id", Command: words{}}),
		"no store of reminders":   none.Remind(persistence.Reminder{Name: "later", After: time.Hour}),
	} {
		t.Run(name, func(t *testing.T) {
			converseOnce(t, func(c *conversation) {
				c.treatWith(func() wordEffect { return effect })
				c.send("state", "log", "receiver", true, "?word")
				c.pass(time.Minute)
				c.treatment.Store("accept")
				c.pass(time.Minute)
				require.Equal(c.t, []string{"?word"}, c.wordsOf("log", "receiver"))
				require.Empty(c.t, c.wordsOf("state", "sender"))
			})
		})
	}
}

func TestMessagesThatCrashTheirReceiverDoNotDelayItsOtherCommands(t *testing.T) {
	for name, effect := range map[string]func() wordEffect{
		"Decide": func() wordEffect { panic("a bug") },
		"Goexit": func() wordEffect { runtime.Goexit(); return wordEffect{} },
		"Evolve": func() wordEffect { return wordEffects.Persist(words{[]string{"!"}}) },
		"Then":   func() wordEffect { return wordEffects.None().Then(func(*actor.Context, words) { panic("a bug") }) },
	} {
		t.Run(name, func(t *testing.T) {
			converseOnce(t, func(c *conversation) {
				c.treatWith(effect)
				c.send("state", "log", "receiver", false, slices.Repeat([]string{"?"}, 10)...)
				for range 200 {
					began := time.Now() // virtual time
					c.wordsOf("log", "receiver")
					require.Less(c.t, time.Since(began), 100*time.Millisecond)
					c.pass(200 * time.Millisecond)
				}
				require.GreaterOrEqual(c.t, c.decisions("?"), 8)
			})
		})
	}
}

func TestTheBacklogOfABusyReceiverIsReportedButIsNoLag(t *testing.T) {
	converseOnce(t, func(c *conversation) {
		c.config.LagMax = 3 * time.Second
		c.Restart()
		c.treatment.Store("slow")
		c.send("log", "state", "slow", false, slices.Repeat([]string{"?"}, 200)...)
		for range 70 {
			c.send("log", "state", "other", false, "")
			c.pass(time.Second)
		}
		status := c.status("log")
		require.Zero(c.t, status.Lag)
		require.Equal(c.t, "state/slow", status.Stuck[0].String())
		c.pass(time.Minute)
		require.Len(c.t, c.wordsOf("state", "slow"), 200)
		require.Empty(c.t, c.status("log").Stuck)
	})
}

func TestSlowWritesHideTheLagOfBusyReceiversUnlessBusyMaxIsLowered(t *testing.T) {
	short.Skip(t, "it is a stress test")
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		busyMax, busy int
		// A write takes the time usual, except for the time slowest after 12 s.
		usual, slowest time.Duration
		lags           bool
	}{
		"one slow write":                       {1, 2, 600 * ms, 3000 * ms, true},
		"only slow writes":                     {1, 2, 1500 * ms, 1500 * ms, true},
		"slow receivers within a lower limit":  {2, 2, 1500 * ms, 1500 * ms, false},
		"many slow receivers with the default": {0, 17, 1500 * ms, 1500 * ms, false},
	} {
		t.Run(name, func(t *testing.T) {
			converseOnce(t, func(c *conversation) {
				c.busyMax = map[string]int{"state": test.busyMax}
				c.Restart()
				c.faults.commit.Store(int64(test.usual))
				var fanOut say
				for i := range test.busy * 70 {
					fanOut.Then = append(fanOut.Then, forwarding{Type: "state", ID: fmt.Sprint(i % test.busy)})
				}
				require.NoError(c.t, c.try("log", "sender", fanOut))
				c.pass(12 * time.Second)
				c.faults.commit.Store(int64(test.slowest))
				c.pass(time.Second)
				c.faults.commit.Store(int64(test.usual))
				c.pass(10 * time.Second)
				status := c.status("log")
				if test.lags {
					require.Greater(c.t, status.Lag, 20*time.Second)
					require.Zero(c.t, status.StuckReceivers)
				} else {
					require.Zero(c.t, status.Lag)
					require.EqualValues(c.t, test.busy, status.StuckReceivers)
				}
				c.faults.commit.Store(0)
				c.pass(time.Minute)
			})
		})
	}
}

func TestTheBacklogsOfMoreThanBusyMaxReceiversAreLag(t *testing.T) {
	short.Skip(t, "it is a stress test")
	for name, test := range map[string]struct {
		// The senders have two outboxes, to the types "log" and "state". Only states are busy.
		toLogs, toStates, busy int
		refuses                bool
	}{
		"above the default":                {0, 0, 17, true},
		"at the default":                   {0, 0, 16, false},
		"above a lower limit":              {1, 1, 2, true},
		"at a lower limit":                 {1, 1, 1, false},
		"none may be busy":                 {-1, -1, 1, true},
		"only the first outbox lowers it":  {1, 0, 2, true},
		"only the second outbox lowers it": {0, 1, 2, true},
		"only one outbox raises it":        {0, 20, 17, true},
		"both outboxes raise it":           {20, 20, 17, false},
	} {
		t.Run(name, func(t *testing.T) {
			converseOnce(t, func(c *conversation) {
				c.config.LagMax = 15 * time.Second
				c.busyMax = map[string]int{"log": test.toLogs, "state": test.toStates}
				c.Restart()
				c.faults.commit.Store(int64(400 * time.Millisecond))
				var fanOut say
				for i := range test.busy * 70 {
					fanOut.Then = append(fanOut.Then, forwarding{Type: "state", ID: fmt.Sprint(i % test.busy)})
				}
				require.NoError(c.t, c.try("log", "sender", fanOut))
				c.pass(17 * time.Second)
				c.learnOfLag("log", "state")
				err := c.try("log", "sender", fanOut)
				if test.refuses {
					require.ErrorIs(c.t, err, actor.ErrOverloaded)
				} else {
					require.NoError(c.t, err)
				}
				c.faults.commit.Store(0)
				c.pass(time.Minute)
			})
		})
	}
}
