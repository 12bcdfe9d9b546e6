package management_test

import (
	"encoding/base64"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

type (
	// Card and Badge hide their secrets, with the two kinds of receiver.
	Card  struct{ Holder, Number string }
	Badge struct{ Level, Code string }
	// accessKey is a scalar that hides itself, and marshals to its secret.
	accessKey string
	// blanked returns a cleaned copy of itself, and wrapped puts such a copy into a map.
	blanked struct {
		Secret string
		Parts  []blanked `json:",omitempty"`
	}
	wrapped struct{ Secret string }

	// crew is a state without an Inspect method of its own, and oldCrew its earlier type.
	crew    struct{ Logins []login }
	oldCrew struct{ Logins []oldLogin }
	crews   struct {
		persistence.StateEffects[crew]
	}

	// crewKeeper is an actor that exposes a crew, and replies with it.
	crewKeeper struct{}
	getCrew    struct{}
)

func (c Card) Inspect() any                      { return c.Holder }
func (b *Badge) Inspect() any                    { return b.Level }
func (accessKey) Inspect() any                   { return "key" }
func (k accessKey) MarshalText() ([]byte, error) { return []byte(k), nil }
func (b blanked) Inspect() any                   { return blanked{Parts: b.Parts} }
func (wrapped) Inspect() any                     { return map[string]any{"in": wrapped{}} }

func (b crews) Decide(_, next crew) persistence.Effect[crew, crew] { return b.Persist(next) }

func (crewKeeper) Inspect() any                            { return crew{[]login{{"ada", password}}} }
func (k crewKeeper) Receive(ctx *actor.Context, _ getCrew) { ctx.Reply(k.Inspect()) }

func TestRenderingAppliesTheInspectMethodsOfParts(t *testing.T) {
	card, badge := Card{"ada", password}, Badge{"red", password}
	for title, c := range map[string]struct {
		value any
		want  string
	}{
		"fields": {struct {
			A Card
			B Badge
		}{card, badge}, `{"A":"ada","B":"red"}`},
		"pointers":        {[]any{&card, &badge, (*Card)(nil), new(&card)}, `["ada","red",null,"ada"]`},
		"arrays and maps": {map[string][1]Badge{"a": {badge}}, `{"a":["red"]}`},
		"keys":            {map[accessKey]int{password: 1}, `{"key":1}`},
		"a marshaler":     {[]accessKey{password}, `["key"]`},
		"two embedded structs, which promote no method": {struct {
			Card
			*Badge
		}{card, &badge}, `{"Card":"ada","Badge":"red"}`},
		"an embedded struct of an unexported type": {struct {
			Card
			wrapped
		}{card, wrapped{password}}, `{"Card":"ada","wrapped":"(management_test.wrapped)"}`},
		"cleaned copies": {[]blanked{{password, []blanked{{Secret: password}}}}, `[{"Secret":"","Parts":[{"Secret":""}]}]`},
		"a wrapped copy": {[]wrapped{{password}}, `[{"in":{"Secret":""}}]`},
		"a panic":        {[]login{{"panics", password}}, `["(the Inspect method of management_test.login has panicked)"]`},
	} {
		text, _ := management.Render(c.value, 1<<10)
		require.JSONEq(t, c.want, string(text), title)
	}
}

func TestInspectAppliesToThePartsOfStatesAndEvents(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Writes: true, Journal: journal}, func(t *testing.T, nodes []*node) {
		n, reg := nodes[0], nodes[0].sys.Registry()
		require.NoError(t, codec.Register[getCrew](reg, "test.GetCrew"))
		require.NoError(t, codec.Register[oldCrew](reg, "test.Crew.v1"))
		require.NoError(t, codec.Register[crew](reg, "test.Crew.v2"))
		adapters, err := persistence.NewAdapters(reg, persistence.FromJournal("test.Crew.v1", func(old oldCrew) []crew {
			return []crew{{[]login{login(old.Logins[0])}}}
		}))
		require.NoError(t, err)
		_, err = troupe.Attach(n.cl, troupe.Backend{Store: journal}, troupe.Settings{}, func(n *troupe.Node) error {
			_, err := troupe.DurableState(n, "crew", crews{}, troupe.EntityConfig[crew, crew]{Persistence: persistence.Config[crew]{Adapters: adapters}})
			return err
		})
		require.NoError(t, err)
		secret := crew{[]login{{"ada", password}}}
		store(t, n, journal, "crew/1", 1, oldCrew{[]oldLogin{{"ada", password}}})
		store(t, n, journal, "crew/1", 2, secret)
		store(t, n, journal, "no-entity", 1, secret)
		require.NoError(t, startSleeping[crew](t, n, journal, "crews").Begin(t.Context(), "1", secret))
		_, err = actor.SpawnTyped(n.sys, "keeper", func() actor.Receiver[getCrew] { return crewKeeper{} })
		require.NoError(t, err)

		for _, path := range []string{
			"entities/crew/1?include=all", "entities/crew/1?at=1", "persistence/crew/1", "persistence/no-entity", "sagas/crews/1",
			"actors/user/keeper", "actors/user/keeper?partial=true",
		} {
			body := n.answer("GET", "/api/v1/"+path, nil).Body.String()
			require.Contains(t, body, `{"Logins":["ada"]}`, path)
			require.NotContains(t, body, password, path)
		}
		reply := put[answerBody](n, "/api/v1/asks/user/keeper?type=test.GetCrew")
		require.JSONEq(t, `{"Logins":["ada"]}`, string(reply.Answer))
		stored, err := json.Marshal(secret)
		require.NoError(t, err)
		require.NotContains(t, string(n.journalPage("saga-crews/1").Events[0].Event), base64.StdEncoding.EncodeToString(stored))
	})
}

func TestTheEventsOfASagaOmitItsSignals(t *testing.T) {
	journal := persistence.NewMemory()
	inClusterWith(t, management.Config{Token: token, Journal: journal}, func(t *testing.T, nodes []*node) {
		const paid saga.Signal[Card] = "paid"
		steps := []saga.Step[oldLogin]{saga.Sleep[oldLogin]("nap", time.Hour), saga.Await(paid, time.Hour, func(*oldLogin, Card) error { return nil })}
		orders, err := saga.Start(nodes[0].cl, saga.Config[oldLogin]{Name: "orders", Journal: journal, Reminders: &reminder.Memory{}, Steps: steps})
		require.NoError(t, err)
		require.NoError(t, orders.Begin(t.Context(), "1", oldLogin{}))
		card := Card{"ada", password}
		require.NoError(t, saga.Send(t.Context(), orders, "1", paid, card))

		stored, err := json.Marshal(card)
		require.NoError(t, err)
		events := nodes[0].answer("GET", "/api/v1/persistence/saga-orders/1", nil).Body.String()
		require.Contains(t, events, "signalled")
		require.NotContains(t, events, base64.StdEncoding.EncodeToString(stored))
	})
}
