package actor_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

type seat struct {
	actor.Returns[string]
	Player string
	Cards  []int
}

// mistakes returns the messages of the log lines about a kind of mistake.
func (j *journal) mistakes(kind string) (texts []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, l := range j.lines {
		if l["mistake"] == kind {
			texts = append(texts, l["message"].(string))
		}
	}
	return texts
}

// askSeat starts an ask, and returns once all goroutines are blocked. The channel receives the answer, or
// the text of the error.
func askSeat(to actor.PID, player string) <-chan string {
	result := make(chan string, 1)
	go func() {
		answer, err := actor.Ask(context.Background(), to, seat{Player: player, Cards: []int{1}})
		if err != nil {
			answer = err.Error()
		}
		result <- answer
	}()
	synctest.Wait()
	return result
}

func TestAResponderAnswersOnlyItsAsker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, log := loggedSystem(t)
		waiting := make(chan actor.Responder[string], 2)
		lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) { waiting <- actor.ReplyLater(ctx, ctx.Message().(seat)) })
		ada, bert := askSeat(lobby, "ada"), askSeat(lobby, "bert")
		forAda, forBert := <-waiting, <-waiting
		forBert.Fail(errors.New("the table is full"))
		forAda.Reply("seat 1")
		forAda.Reply("seat 2")
		actor.Responder[string]{}.Reply("nobody")
		require.Equal(t, "seat 1", <-ada)
		require.Contains(t, <-bert, "the table is full")
		require.EqualValues(t, 1, sys.Dropped(actor.DropLateReply))

		require.Contains(t, <-askSeat(lobby, "cleo"), actor.ErrTimeout.Error())
		require.Empty(t, log.mistakes("no-answer"), "the handler has arranged an answer")
	})
}

func TestOnlyAReplyToAnotherRequestIsReported(t *testing.T) {
	type envelope struct{ Request any }
	current := seat{Player: "ada", Cards: []int{1, 2}}
	for name, c := range map[string]struct {
		message  any
		request  actor.Request[string]
		reported int
	}{
		"the message":       {current, current, 0},
		"a pointer to it":   {current, &current, 0},
		"what it points to": {&current, current, 0},
		"a deep copy":       {current, seat{Player: "ada", Cards: []int{1, 2}}, 0},
		"in an envelope":    {envelope{current}, current, 0},
		"a type witness":    {"start", actor.Returns[string]{}, 0},
		"another field":     {current, seat{Player: "bert", Cards: current.Cards}, 1},
		"another element":   {current, seat{Player: "ada", Cards: []int{1, 3}}, 1},
		"another type":      {"start", current, 1},
	} {
		t.Run(name, func(t *testing.T) {
			sys, log := loggedSystem(t)
			lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) { actor.Reply(ctx, c.request, "seated") })
			for range 2 {
				answer, err := actor.AskAs[string](t.Context(), lobby, c.message)
				require.NoError(t, err)
				require.Equal(t, "seated", answer)
			}
			require.Len(t, log.mistakes("kept-request"), c.reported)
		})
	}
}

func TestAContextOnAnotherGoroutineNeverAnswersAnotherAsker(t *testing.T) {
	for name, reply := range map[string]func(*actor.Context, seat){
		"Reply":          func(ctx *actor.Context, m seat) { actor.Reply(ctx, m, m.Player) },
		"Context.Reply":  func(ctx *actor.Context, m seat) { ctx.Reply(m.Player) },
		"Context.Sender": func(ctx *actor.Context, m seat) { ctx.Sender().Tell(m.Player) },
		"ReplyLater":     func(ctx *actor.Context, m seat) { actor.ReplyLater(ctx, m).Reply(m.Player) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, log := loggedSystem(t)
				late, release := make(chan func(), 3), make(chan struct{})
				lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
					m := ctx.Message().(seat)
					late <- func() { reply(ctx, m) }
					if m.Player == "bert" {
						<-release
						reply(ctx, m)
					}
				})
				lobby.Tell(seat{Player: "nobody"})
				ada, bert := askSeat(lobby, "ada"), askSeat(lobby, "bert")
				forNobody, forAda := <-late, <-late
				<-late // bert's turn has begun
				forNobody()
				forAda()
				close(release)
				require.Equal(t, []string{"ada", "bert"}, []string{<-ada, <-bert})
				require.Len(t, log.mistakes("kept-context"), 1)
				require.Contains(t, log.mistakes("kept-context")[0], name+" of /user/lobby was called at context_reply_test.go:")
			})
		})
	}
}

func TestAnAskWithoutAnAnswerIsReportedWhenItTimesOut(t *testing.T) {
	for name, c := range map[string]struct {
		handle   func(*actor.Context)
		reported int
	}{
		"forgotten": {func(*actor.Context) {}, 1},
		"stashed":   {func(ctx *actor.Context) { _ = ctx.Stash() }, 0},
		"slow":      {func(ctx *actor.Context) { time.Sleep(time.Minute); ctx.Reply("late") }, 0},
		"answered through the sender": {func(ctx *actor.Context) {
			sender := ctx.Sender()
			time.AfterFunc(time.Second, func() { sender.Tell("seated") })
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, log := loggedSystem(t)
				lobby := spawn(t, sys, "lobby", c.handle)
				<-askSeat(lobby, "ada")
				<-askSeat(lobby, "bert")
				time.Sleep(2 * time.Minute)
				require.Len(t, log.mistakes("no-answer"), c.reported)
			})
		})
	}
}

type (
	ignoresText    struct{}
	noResult       struct{ ignoresText }
	noParameter    struct{ ignoresText }
	misspelt       struct{ ignoresText }
	pointerHook    struct{ ignoresText }
	narrowSignal   struct{ ignoresText }
	foreignTicker  struct{ ignoresText }
	foreignTickMsg struct{}
)

func (ignoresText) Receive(*actor.Context, string)           {}
func (noResult) PreStart(*actor.Context)                     {}
func (noParameter) PostStop()                                {}
func (misspelt) Prerestart(*actor.Context, error)            {}
func (*pointerHook) PostStop(*actor.Context)                 {}
func (narrowSignal) Signal(*actor.Context, actor.Terminated) {}

func (foreignTicker) PreStart(ctx *actor.Context) error {
	ctx.Every(time.Second, foreignTickMsg{})
	return nil
}

func TestAnActorsMistakeIsReportedOncePerType(t *testing.T) {
	for _, c := range []struct {
		receiver   actor.Receiver[string]
		kind, want string
	}{
		{noResult{}, "hook", "PreStart of actor_test.noResult is never called, because it doesn't implement actor.PreStarter"},
		{noParameter{}, "hook", "PostStop of actor_test.noParameter is never called"},
		{misspelt{}, "hook", "Prerestart of actor_test.misspelt is never called"},
		{pointerHook{}, "hook", "return a *actor_test.pointerHook"},
		{narrowSignal{}, "hook", "actor.Signaler"},
		{foreignTicker{}, "timer", "sends a actor_test.foreignTickMsg, but Receive takes only a string"},
		{&pointerHook{}, "hook", ""},
	} {
		t.Run(fmt.Sprintf("%T", c.receiver), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, log := loggedSystem(t)
				for range 2 {
					_, err := actor.SpawnTyped(sys, "", func() actor.Receiver[string] { return c.receiver })
					require.NoError(t, err)
				}
				time.Sleep(time.Minute)
				texts := log.mistakes(c.kind)
				if c.want == "" {
					require.Empty(t, texts)
				} else {
					require.Len(t, texts, 1)
					require.Contains(t, texts[0], c.want)
				}
			})
		})
	}
}

// In each program, ada's request waits, and bert's turn tries to answer it before it answers bert.
func TestAReplyToAnEarlierRequestNeverReachesTheCurrentAsker(t *testing.T) {
	type later = func(now *actor.Context)
	withRequest := func(_ *actor.Context, m seat) later {
		return func(now *actor.Context) { actor.Reply(now, m, m.Player) }
	}
	for name, c := range map[string]struct {
		keep       func(*actor.Context, seat) later
		adaIsATell bool
		reachesAda bool
	}{
		"a kept request": {keep: withRequest},
		"a pointer to a kept request": {keep: func(_ *actor.Context, m seat) later {
			return func(now *actor.Context) { actor.Reply(now, &m, m.Player) }
		}},
		"a Responder for a kept request": {keep: func(_ *actor.Context, m seat) later {
			return func(now *actor.Context) { actor.ReplyLater(now, m).Reply(m.Player) }
		}},
		"a kept request whose sender was read": {keep: func(ctx *actor.Context, m seat) later {
			_ = ctx.Sender()
			return withRequest(ctx, m)
		}},
		"a request that a callback has left open": {keep: func(ctx *actor.Context, m seat) later {
			actor.Go(ctx, func(context.Context) (int, error) { return 0, nil }, func(int, error) {})
			return withRequest(ctx, m)
		}},
		"a kept context": {reachesAda: true, keep: func(ctx *actor.Context, m seat) later {
			return func(*actor.Context) { actor.Reply(ctx, m, m.Player) }
		}},
		"a kept context without a request": {reachesAda: true, keep: func(ctx *actor.Context, m seat) later {
			return func(*actor.Context) { ctx.Reply(m.Player) }
		}},
		"the kept context of a tell": {adaIsATell: true, keep: func(ctx *actor.Context, m seat) later {
			return func(*actor.Context) { actor.Reply(ctx, m, m.Player) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, _ := loggedSystem(t)
				var answerAda later
				lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
					m := ctx.Message().(seat)
					if m.Player == "ada" {
						answerAda = c.keep(ctx, m)
						return
					}
					answerAda(ctx)
					actor.Reply(ctx, m, m.Player)
				})
				var ada <-chan string
				if c.adaIsATell {
					lobby.Tell(seat{Player: "ada"})
				} else {
					ada = askSeat(lobby, "ada")
				}
				require.Equal(t, "bert", <-askSeat(lobby, "bert"))
				if c.reachesAda {
					require.Equal(t, "ada", <-ada)
					return
				}
				require.EqualValues(t, 1, sys.Dropped(actor.DropNoRecipient))
				if !c.adaIsATell {
					require.Contains(t, <-ada, actor.ErrTimeout.Error())
				}
			})
		})
	}
}

// Answers that are merely arranged for later, and skipped answers of another type, are no sign that
// the actor keeps requests.
func TestAChangedRequestIsAnsweredUnlessItsTypeWasLeftOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, _ := loggedSystem(t)
		lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
			switch m, _ := ctx.Message().(seat); m.Player {
			case "": // another type
			case "responder":
				actor.ReplyLater(ctx, m)
			case "sender":
				ctx.Sender().Tell("seated")
			default:
				m.Player += "!"
				actor.Reply(ctx, m, m.Player)
			}
		})
		_, err := actor.AskAs[string](t.Context(), lobby, "ignored")
		require.ErrorIs(t, err, actor.ErrTimeout)
		<-askSeat(lobby, "responder")
		require.Equal(t, "seated", <-askSeat(lobby, "sender"))
		require.Equal(t, "ada!", <-askSeat(lobby, "ada"))
	})
}

type referringSeat struct {
	actor.Returns[string]
	Player *string
	Labels map[string]string
}

func TestAKeptRequestIsRecognisedByItsReferences(t *testing.T) {
	for name, seatOf := range map[string]func(player string) referringSeat{
		"a pointer": func(player string) referringSeat { return referringSeat{Player: &player} },
		"a map":     func(player string) referringSeat { return referringSeat{Labels: map[string]string{"player": player}} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, _ := loggedSystem(t)
				var waiting []referringSeat
				lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
					waiting = append(waiting, ctx.Message().(referringSeat))
					if len(waiting) == 2 {
						actor.Reply(ctx, waiting[0], "ada")
						actor.Reply(ctx, waiting[1], "bert")
					}
				})
				_, err := actor.AskAs[string](t.Context(), lobby, seatOf("ada"))
				require.ErrorIs(t, err, actor.ErrTimeout)
				got, err := actor.AskAs[string](t.Context(), lobby, seatOf("bert"))
				require.NoError(t, err)
				require.Equal(t, "bert", got)
			})
		})
	}
}

// exclaimer changes its copy of each request before it answers, and skips the player "nobody".
func exclaimer(ctx *actor.Context) {
	if m := ctx.Message().(seat); m.Player != "nobody" {
		m.Player += "!"
		actor.Reply(ctx, m, m.Player)
	}
}

func TestChangedRequestsAreAnsweredOnceTheSkippedAskHasEnded(t *testing.T) {
	for name, cancels := range map[string]bool{"it times out": false, "it is cancelled": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, _ := loggedSystem(t)
				lobby := spawn(t, sys, "lobby", exclaimer)
				skipped, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				go func() { _, _ = actor.Ask(skipped, lobby, seat{Player: "nobody"}) }()
				synctest.Wait()
				// These asks overlap, so one whose reply was withheld is always open.
				var withheld []<-chan string
				for range 3 {
					withheld = append(withheld, askSeat(lobby, "ada"))
					time.Sleep(time.Second)
				}
				if cancels {
					cancel()
				}
				for skipped.Err() == nil {
					withheld = append(withheld, askSeat(lobby, "ada"))
					time.Sleep(time.Second)
					synctest.Wait()
				}
				synctest.Wait()
				require.Equal(t, "bert!", <-askSeat(lobby, "bert"))
				for _, answer := range withheld {
					require.Contains(t, <-answer, actor.ErrTimeout.Error())
				}
			})
		})
	}
}

// The actor answers each request three turns too late, long after its asker has given up.
func TestLateRepliesReachNoLaterAsker(t *testing.T) {
	for name, keep := range map[string]func(referringSeat) referringSeat{
		"the request itself": func(m referringSeat) referringSeat { return m },
		"a deep copy":        func(m referringSeat) referringSeat { m.Player = new(*m.Player); return m },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				type numberedSeat struct {
					referringSeat
					Number int
				}
				sys, _ := loggedSystem(t)
				var kept []numberedSeat
				lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
					m := ctx.Message().(numberedSeat)
					kept = append(kept, numberedSeat{keep(m.referringSeat), m.Number})
					if len(kept) > 3 {
						actor.Reply(ctx, kept[len(kept)-4], "late")
					}
				})
				for i := range 20 {
					_, err := actor.AskAs[string](t.Context(), lobby, numberedSeat{referringSeat{Player: new("ada")}, i})
					require.ErrorIs(t, err, actor.ErrTimeout)
					time.Sleep(time.Hour)
				}
				require.EqualValues(t, 17, sys.Dropped(actor.DropNoRecipient))
			})
		})
	}
}

func TestRepeatedRepliesToAKeptRequestReachNoLaterAsker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, _ := loggedSystem(t)
		var watchers []seat
		lobby := spawn(t, sys, "lobby", func(ctx *actor.Context) {
			m := ctx.Message().(seat)
			if m.Player == "watcher" {
				watchers = append(watchers, m)
				return
			}
			for _, kept := range watchers {
				actor.Reply(ctx, kept, kept.Player)
			}
			actor.Reply(ctx, m, m.Player)
		})
		require.Contains(t, <-askSeat(lobby, "watcher"), actor.ErrTimeout.Error())
		for _, player := range []string{"ada", "bert", "cleo"} {
			require.Equal(t, player, <-askSeat(lobby, player))
		}
	})
}
