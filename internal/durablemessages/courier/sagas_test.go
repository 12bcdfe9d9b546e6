package courier_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// tours is the name of the agency's saga type. It has the maximum length, because the names of the
// courier's components are derived from it.
const tours = "tours-with-the-longest-name-ever"

const (
	visa       saga.Signal[string] = "visa"
	attachment saga.Signal[any]    = "attachment"
)

// unstorable holds values that can't be stored as JSON. A letter selects one with its Value.
var unstorable = map[string]any{
	"integer": int64(1<<62 + 1), "time": time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC), "raw": json.RawMessage("{"),
	"number": json.Number("x"), "overflow": json.Number("1e999"), "error": errors.New("lost"),
	"deep": json.RawMessage(strings.Repeat("[", 2000) + strings.Repeat("]", 2000)), "sealed": sealed{},
}

// sealed fails to encode for a reason other than its value.
type sealed struct{}

func (sealed) MarshalJSON() ([]byte, error) { return nil, errors.New("the key service is down") }

func (*sealed) UnmarshalJSON([]byte) error { return nil }

type (
	// trip is the state of a saga.
	trip struct {
		Log   []string
		Extra any `json:",omitempty"`
	}
	step = saga.Step[trip]
	// letter describes a durable message to a saga. Without a Signal, it begins the saga.
	letter struct {
		To, Signal, Value, Key string
		NoReturn               bool // the message has no IfRefused command
		Indirect               bool // another clerk sends the message, when told so by a durable message
	}
	// post makes a clerk send letters.
	post struct {
		actor.Returns[clerk]
		Letters []letter
	}
	returned struct {
		persistence.Refusal
		Letter letter
	}
	// clerk is the state of an entity that sends letters, and also its event.
	clerk struct {
		Sent     []letter
		Returned []returned
	}
)

func beginning(id string) letter { return letter{To: id, Value: "begun"} }

func visaFor(id, value string) letter { return letter{To: id, Signal: string(visa), Value: value} }

// agency is one node's part of a service whose clerks send durable messages to sagas.
type agency struct {
	persistence.Effects[clerk, clerk]
	cfg       saga.Config[trip]
	clerkRole string
	clerkCfg  persistence.Config[clerk]
	toTrips   saga.Outbox[trip]
	toClerks  persistence.Outbox[any]
	clerks    *troupe.Entities[any]
	trips     *saga.Sagas[trip]
}

func (*agency) Evolve(c, e clerk) clerk {
	return clerk{slices.Concat(c.Sent, e.Sent), slices.Concat(c.Returned, e.Returned)}
}

func (a *agency) Decide(c clerk, command any) persistence.Effect[clerk, clerk] {
	p, ok := command.(post)
	if !ok {
		return a.Persist(clerk{Returned: []returned{command.(returned)}})
	}
	effect := a.Persist(clerk{Sent: p.Letters})
	for _, l := range p.Letters {
		m := a.toTrips.Begin(l.To, trip{Log: []string{l.Value}, Extra: unstorable[l.Value]})
		if l.Signal != "" {
			m = a.toTrips.SignalWithKey(l.To, saga.Signal[string](l.Signal).With(l.Value), l.Key)
		}
		if l.Signal == string(attachment) {
			m = a.toTrips.Signal(l.To, attachment.With(unstorable[l.Value]))
		}
		if l.Indirect {
			l.Indirect = false
			m = a.toClerks.To("deputy", post{Letters: []letter{l}})
		}
		if !l.NoReturn {
			m = m.IfRefused(returned{Letter: l})
		}
		effect = effect.Send(m)
	}
	return persistence.Reply(effect, p, c)
}

func (a *agency) setup(n *troupe.Node) error {
	var errs [5]error
	var clerks troupe.EntityConfig[clerk, any]
	clerks.Sharding.Role, clerks.Persistence = a.clerkRole, a.clerkCfg
	errs[0] = n.Register(troupe.Named[post]("agency.Post.v1"), troupe.Named[returned]("agency.Returned.v1"), troupe.Named[clerk]("agency.Clerk.v1"))
	a.trips, errs[1] = troupe.Saga(n, tours, nil, a.cfg)
	a.clerks, errs[2] = troupe.EventSourced(n, "clerk", a, clerks)
	a.toTrips, errs[3] = troupe.SagaOutbox[trip](n, "clerk", tours)
	a.toClerks, errs[4] = troupe.Outbox[any](n, "clerk", "clerk")
	return errors.Join(errs[:]...)
}

// visaLoop returns a step that logs each signal, until one has the value "last".
func visaLoop() step {
	s := saga.Await(visa, 0, func(s *trip, value string) error {
		s.Log = append(s.Log, value)
		return nil
	})
	s.Choose = func(s trip) string {
		if s.Log[len(s.Log)-1] == "last" {
			return ""
		}
		return string(visa)
	}
	return s
}

// office runs an agency on one node, in virtual time. The sagas have a journal of their own.
type office struct {
	agency
	t    *testing.T
	node *troupetest.Node
}

func inOffice(t *testing.T, steps []step, test func(t *testing.T, o *office)) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{t: t}
		o.cfg = saga.Config[trip]{Steps: steps, Journal: persistence.NewMemory()}
		o.node = troupetest.Start(t, o.setup)
		test(t, o)
	})
}

// send posts letters, waits for their delivery, and returns the reasons of the new refusals.
func (o *office) send(letters ...letter) (reasons string) {
	o.t.Helper()
	before, err := actor.Ask(o.t.Context(), o.clerks.Ref("ada"), post{Letters: letters})
	require.NoError(o.t, err)
	time.Sleep(15 * time.Second)
	after, err := actor.Ask(o.t.Context(), o.clerks.Ref("ada"), post{})
	require.NoError(o.t, err)
	for _, r := range after.Returned[len(before.Returned):] {
		reasons += r.Reason + "\n"
	}
	return reasons
}

func (o *office) requireSaga(id string, status saga.Status, log ...string) {
	o.t.Helper()
	state, got, err := o.trips.Get(o.t.Context(), id)
	require.NoError(o.t, err)
	require.Equal(o.t, log, state.Log)
	require.Equal(o.t, status, got)
}

// storedVisa returns the msgpack payload of a signal with a short ASCII value.
func storedVisa(value string) string {
	return fmt.Sprintf("\x82\xa4name\xa4visa\xa5value\xc4%c%q", len(value)+2, value)
}

// deliver sends one message to a saga as a courier does.
func (o *office) deliver(id string, offset uint64, name, payload string) relay.Result {
	sys, result := o.node.System(), make(chan relay.Result, 1)
	m := &outbox.Posted{From: outbox.Address{Type: "clerk", ID: "ada"}, Offset: outbox.Offset{Commit: offset}}
	m.Command = outbox.Encoded{Name: name, Payload: []byte(payload)}
	batch := relay.DurableBatch{Log: "test", Items: []relay.Item{relay.DurableItem(sys.Scope(), m, false)}}
	relay.Send(sys, outbox.SagasOf(sys, "saga-"+tours).Entity(id), batch, time.Minute, func(r relay.Result) { result <- r })
	return <-result
}

func TestASagaDecidesDurableMessagesLikeCalls(t *testing.T) {
	once := visaLoop()
	once.Choose = nil
	inOffice(t, []step{once}, func(t *testing.T, o *office) {
		require.Equal(t, "no such saga\n", o.send(visaFor("1", "early")))
		page, err := o.trips.List(t.Context(), saga.Query{})
		require.NoError(t, err)
		require.Empty(t, page.Sagas)

		o.node.Restart() // the stored refusal must not look like a deletion
		require.Empty(t, o.send(beginning("1"), letter{To: "1", Value: "begun again"}))
		o.requireSaga("1", saga.Waiting, "begun")
		require.Empty(t, o.send(visaFor("1", "first"), visaFor("1", "second")))
		o.requireSaga("1", saga.Completed, "begun", "first")

		require.NoError(t, o.trips.Delete(t.Context(), "1"))
		o.node.Restart()
		require.Equal(t, 2, strings.Count(o.send(beginning("1"), visaFor("1", "late")), "it was deleted"))
		require.Zero(t, o.trips.Stats().InMemory)
	})
}

func TestParkedSagasKeepOnlyTheSignalsThatTheyMayNeed(t *testing.T) {
	pay := step{
		Name: "pay", Do: func(context.Context, saga.Call, *trip) error { return nil },
		Compensate: func(context.Context, saga.Call, *trip) error { return saga.Permanent(errors.New("no refund")) },
	}
	inOffice(t, []step{pay, visaLoop()}, func(t *testing.T, o *office) {
		require.Empty(t, o.send(beginning("failed"), beginning("incompatible")))
		require.NoError(t, o.trips.Cancel(t.Context(), "failed", ""))
		time.Sleep(time.Second)
		require.Contains(t, o.send(visaFor("failed", "a")), "the saga is parked")
		require.NoError(t, o.trips.Skip(t.Context(), "failed"))
		require.Contains(t, o.send(visaFor("failed", "a")), "the saga is compensated")

		o.cfg.Steps = []step{pay, saga.Await[trip](saga.Signal[int](visa), 0, nil)}
		o.node.Restart()
		// The previous release has stored these messages. This one would refuse to send them.
		require.NoError(t, o.deliver("incompatible", 1, "troupe.saga.Signal.v1", storedVisa("a")).Err)
		time.Sleep(15 * time.Second)
		o.requireSaga("incompatible", saga.Parked, "begun")
		details, err := o.trips.Inspect(t.Context(), "incompatible")
		require.NoError(t, err)
		signalled := details.History[len(details.History)-2]
		require.Equal(t, signalled.Time, details.Updated, "the write that follows a message must not be dropped as its duplicate")
		require.NoError(t, o.deliver("incompatible", 2, "troupe.saga.Signal.v1", storedVisa("last")).Err)
		o.cfg.Steps = []step{pay, visaLoop()}
		o.node.Restart()
		time.Sleep(time.Minute)
		o.requireSaga("incompatible", saga.Completed, "begun", "a", "last")
	})
}

func TestALoopCountsEachMessageAndEachKeyOnce(t *testing.T) {
	inOffice(t, []step{visaLoop()}, func(t *testing.T, o *office) {
		keyed := visaFor("1", "keyed")
		keyed.Key = "k"
		require.Empty(t, o.send(beginning("1"), visaFor("1", "a"), visaFor("1", "a"), keyed, keyed))
		require.NoError(t, saga.SendWithKey(t.Context(), o.trips, "1", visa, "called", "k"))
		require.Empty(t, o.send(visaFor("1", "last")))
		o.requireSaga("1", saga.Completed, "begun", "a", "a", "keyed", "last")
		require.Empty(t, o.send(keyed))
		require.Contains(t, o.send(visaFor("1", "last")), "the saga is completed")
	})
}

func TestARedeliveryIsNeverDecidedAgain(t *testing.T) {
	inOffice(t, []step{visaLoop()}, func(t *testing.T, o *office) {
		signal := func(offset uint64) relay.Result {
			return o.deliver("1", offset, "troupe.saga.Signal.v1", storedVisa("last"))
		}
		decided, duplicate := relay.Result{Confirmed: 1}, relay.Result{Confirmed: 1, Duplicates: 1}
		require.Equal(t, decided, signal(1))
		require.Empty(t, o.send(beginning("1")))
		require.Equal(t, duplicate, signal(1), "it was refused before the saga began")
		o.requireSaga("1", saga.Waiting, "begun")

		for _, unusable := range []string{"troupe.saga.OfALaterRelease.v1", "troupe.saga.Request.v1"} {
			result := o.deliver("1", 2, unusable, "\x80")
			require.Error(t, result.Err)
			require.Zero(t, result.Confirmed)
		}
		require.Equal(t, decided, signal(2))
		time.Sleep(time.Second)
		require.NoError(t, o.trips.Delete(t.Context(), "1"))
		o.node.Restart()
		require.Equal(t, duplicate, signal(2), "it was accepted before the saga was deleted")
		time.Sleep(5 * time.Second)
		require.Zero(t, o.trips.Stats().InMemory)
	})
}

func TestAMessageThatNoSagaAcceptsRefusesTheSendersCommand(t *testing.T) {
	inOffice(t, []step{visaLoop()}, func(t *testing.T, o *office) {
		large := strings.Repeat("x", 300_000)
		for _, bad := range []struct {
			letter
			status int
			cause  string
		}{
			{letter{To: "1", Value: "\xff"}, http.StatusBadRequest, "UTF-8"},
			{visaFor("1", "\xff"), http.StatusBadRequest, "UTF-8"},
			{letter{To: "1", Value: large}, http.StatusRequestEntityTooLarge, "at most 262144"},
			{visaFor("1", large[:70_000]), http.StatusRequestEntityTooLarge, "at most 65536"},
			{beginning(""), http.StatusBadRequest, "want an id"},
			{beginning(large[:171]), http.StatusBadRequest, "want an id"},
			{letter{To: "1", Signal: "vsia"}, http.StatusInternalServerError, `"vsia"`},
		} {
			_, err := actor.Ask(t.Context(), o.clerks.Ref("ada"), post{Letters: []letter{beginning("1"), bad.letter}})
			require.ErrorContains(t, err, bad.cause)
			require.Equal(t, bad.status, troupe.Statuses{}.Of(err), err)
			if bad.status != http.StatusInternalServerError {
				bad.Indirect = true
				require.Contains(t, o.send(bad.letter), bad.cause)
			}
		}
		require.Empty(t, o.send(letter{To: "1", Value: "valid", Indirect: true}, beginning(large[:170])))
		o.requireSaga("1", saga.Waiting, "valid")
		o.requireSaga(large[:170], saga.Waiting, "begun")
	})
}

func TestAValueThatJSONCannotStoreIsBadData(t *testing.T) {
	inOffice(t, []step{saga.Await[trip](attachment, 0, nil)}, func(t *testing.T, o *office) {
		for _, value := range []string{"integer", "time", "raw", "number", "overflow", "error", "deep"} {
			for _, l := range []letter{{To: "1", Value: value}, {To: "1", Signal: string(attachment), Value: value}} {
				_, err := actor.Ask(t.Context(), o.clerks.Ref("ada"), post{Letters: []letter{l}})
				require.Equal(t, http.StatusBadRequest, troupe.Statuses{}.Of(err), err)
				require.NotRegexp(t, "beginCommand|signalCommand", err.Error())
				l.Indirect = true
				require.Contains(t, o.send(l), "can't be stored", value)
			}
			require.ErrorIs(t, o.trips.Begin(t.Context(), "1", trip{Extra: unstorable[value]}), saga.ErrInvalidValue)
		}
		require.Empty(t, o.send(letter{To: "1", Value: "sealed", Indirect: true}), "a retry may succeed")
	})
}

func TestASignalOfTheWrongTypeRefusesTheSendersCommand(t *testing.T) {
	inOffice(t, []step{saga.Await[trip](saga.Signal[int](visa), 0, nil)}, func(t *testing.T, o *office) {
		_, err := actor.Ask(t.Context(), o.clerks.Ref("ada"), post{Letters: []letter{beginning("1"), visaFor("1", "text")}})
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "has the type string, but the Await step expects int")
	})
}

func TestALoopDoesNotTimeOutWhileSignalsWaitForItsQueue(t *testing.T) {
	loop := saga.Await(visa, 2*time.Second, func(s *trip, value string) error {
		s.Log = []string{value}
		return nil
	})
	loop.Choose = visaLoop().Choose
	inOffice(t, []step{saga.Sleep[trip]("sleep", 70*time.Second), loop}, func(t *testing.T, o *office) {
		letters := []letter{beginning("1")}
		for i := range 20 {
			letters = append(letters, visaFor("1", fmt.Sprint(i)))
		}
		require.Empty(t, o.send(append(letters, visaFor("1", "last"))...))
		time.Sleep(time.Minute)
		o.requireSaga("1", saga.Completed, "last")
	})
}

func TestOperatorsSeeAndRejectTheMessagesForASagaWithAFullQueue(t *testing.T) {
	inOffice(t, []step{saga.Sleep[trip]("sleep", time.Minute), visaLoop()}, func(t *testing.T, o *office) {
		letters, want := []letter{beginning("1")}, []string{"begun"}
		for i := range 40 {
			letters, want = append(letters, visaFor("1", fmt.Sprint(i))), append(want, fmt.Sprint(i))
		}
		letters[17].NoReturn = true
		require.Empty(t, o.send(append(letters, beginning("2"))...))
		o.requireSaga("2", saga.Waiting, "begun")

		couriers, full := courier.Outboxes(o.node.System()), outbox.Address{Type: "saga-" + tours, ID: "1"}
		status, err := couriers[0].Status(t.Context())
		require.NoError(t, err)
		require.Len(t, status.Stuck, 1)
		require.Contains(t, status.Stuck[0].Cause, "the saga hasn't consumed")
		pending, err := couriers[0].Messages(t.Context(), full)
		require.NoError(t, err)
		require.Len(t, pending, 24)
		require.NoError(t, couriers[0].Reject(t.Context(), full, pending[0].Offset))

		time.Sleep(2 * time.Minute)
		o.requireSaga("1", saga.Waiting, slices.Delete(want, 17, 18)...)
		dead, err := couriers[1].DeadLetters(t.Context())
		require.NoError(t, err)
		require.Len(t, dead, 1)
		require.Equal(t, persistence.ErrRejected.Error(), dead[0].Reason)
	})
}

func TestTheSendersHistoryShowsNoDataOfTheSaga(t *testing.T) {
	inOffice(t, []step{visaLoop()}, func(t *testing.T, o *office) {
		o.send(beginning("1"), visaFor("1", "secret"))
		var shown []string
		for e, err := range o.node.Backend().Store.Replay(t.Context(), "clerk/ada", 1, persistence.SeqMax) {
			require.NoError(t, err)
			if m, ok := outbox.Describe(o.node.System().Scope(), e.Tags, e.Payload); ok {
				content, err := json.Marshal(m.Content)
				require.NoError(t, err)
				shown = append(shown, string(content))
			}
		}
		require.Equal(t, []string{`{}`, `{"Name":"visa"}`}, shown)
	})
}
