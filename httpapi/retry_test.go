package httpapi_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

const key = "Idempotency-Key"

func TestTheIdempotencyKeyIsTheCommandsID(t *testing.T) {
	node, c := start(t, nil)
	first := node.WithHeader(key, "k1")
	require.Equal(t, "200 5", first.Request("POST", "/funds/a", `{"cents":5}`).String())
	node.Restart()
	require.Equal(t, "200 5", first.Request("POST", "/funds/a", `{"cents":5,"token":"k1"}`).String())
	require.Equal(t, "200 5", first.WithHeader(key, `"k1"`).Request("POST", "/funds/a", `{"cents":5}`).String())
	require.Equal(t, "200 5", node.Request("POST", "/funds/a", `{"cents":5,"token":"k1"}`).String())
	require.Equal(t, "200 10", first.WithHeader(key, "k2").Request("POST", "/funds/a", `{"cents":5}`).String())
	require.Equal(t, "200 15", node.Request("POST", "/funds/a", `{"cents":5}`).String())

	requireProblem(t, first.Request("POST", "/funds/a", `{"cents":5,"token":"k3"}`), 409, "differs from the field token")
	requireProblem(t, first.Request("PUT", "/funds/a/pin", `{}`), 409, "a different request")
	_, err := actor.Call[FundCommand, int](t.Context(), c.funds.Ref("a"), Donate{Cents: 1, Token: "k4"})
	require.NoError(t, err) // the fund has no digest of this command
	requireProblem(t, node.WithHeader(key, "k4").Request("PUT", "/funds/a/pin", `{}`), 409, "already used for a different request")
	requireProblem(t, first.Request("DELETE", "/funds/a", ""), 400, "doesn't support the header")
	require.Equal(t, 200, first.Request("GET", "/funds/a", "").Status)
}

// scoped is a command whose key is in a nested struct, and is specific to its user.
type scoped struct {
	User *string
	Meta struct{ Trace, Attempt string }
}

func (s scoped) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: *s.User + "/" + s.Meta.Attempt}
}

// shipment is a command that its own data identifies.
type shipment struct {
	Order  string
	Parcel int
	Depot  string `query:"depot"`
}

func (s shipment) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: s.Order + "/" + s.Depot, Number: uint64(s.Parcel)}
}

type fee struct{ Month time.Time }

func (f fee) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: f.Month.Format("2006-01")}
}

func TestAKeyThatIsOnlyPartOfTheIDIsRequired(t *testing.T) {
	node, _ := start(t, func(_ *charity, api *httpapi.API) {
		httpapi.Func(api, "POST /x", echo[scoped], httpapi.Set("User", func(r *http.Request) (*string, error) { return new(r.Header.Get("User")), nil }))
		httpapi.Func(api, "POST /fees", echo[fee])
		httpapi.Func(api, "POST /shipments", echo[shipment])
	})
	ada := node.WithHeader("User", "ada")
	require.Equal(t, `200 {"User":"ada","Meta":{"Trace":"","Attempt":"k"}}`, ada.WithHeader(key, "k").Request("POST", "/x", "").String())
	requireProblem(t, ada.Request("POST", "/x", ""), 422, "needs a key")

	requireProblem(t, node.Request("POST", "/shipments?depot=a", `{"order":"7"}`), 422, "body.Parcel: the field is required")
	requireProblem(t, node.WithHeader(key, "k").Request("POST", "/shipments", `{"order":"7"}`), 400, "doesn't support")
	requireProblem(t, node.Request("POST", "/shipments", `{"order":"7","parcel":1}`), 422, "query.depot")
	requireProblem(t, node.Request("POST", "/fees", ""), 422, "body.Month")
	require.Equal(t, 200, node.Request("POST", "/shipments?depot=a", `{"order":"7","parcel":1}`).Status)
}

// logbook is an event-sourced behaviour that handles no command.
type logbook struct {
	persistence.Effects[Fund, Fund]
}

func (b logbook) Decide(Fund, FundCommand) persistence.Effect[Fund, Fund] { return b.Unhandled() }
func (logbook) Evolve(_, event Fund) Fund                                 { return event }

func TestAKeyIsRefusedForEntitiesThatWouldIgnoreIt(t *testing.T) {
	troupetest.Start(t, func(n *troupe.Node) error {
		new(charity).startFunds(n)
		var forgetful troupe.SingletonConfig[Fund, FundCommand]
		forgetful.Singleton.Role, forgetful.Persistence.SkipRecovery = "host", true
		one := troupe.Must(troupe.EventSourcedSingleton(n, "one", logbook{}, forgetful))
		two := troupe.Must(troupe.EventSourcedSingleton(n, "two", logbook{}))
		err := httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Call[Donate](api, "POST /one", one, httpapi.Idempotent())
			httpapi.Call[Donate](api, "POST /two", two)
		})
		require.Regexp(t, `^route "POST /one": .*SkipRecovery .*$`, fmt.Sprint(err))
		return nil
	})
}

func TestAProblemStatesWhetherARetryIsSafe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			overloaded := func(context.Context, struct{}) (int, error) { return 0, actor.ErrOverloaded }
			httpapi.Func(api, "POST /func", overloaded)
			httpapi.Func(api, "GET /func", overloaded)
			httpapi.Func(api, "PUT /func", overloaded, httpapi.Idempotent())
			httpapi.Func(api, "POST /panic", func(context.Context, struct{}) (int, error) { panic("a secret") })
			httpapi.Command[Donate](api, "POST /before/{id}", c.funds, httpapi.Authorize(func(*http.Request) error { return actor.ErrTimeout }))
			httpapi.Command[Donate](api, "POST /after/{id}", c.funds, httpapi.View(func(*http.Request, int) (int, error) { return 0, actor.ErrOverloaded }))
			httpapi.Command[Donate](api, "POST /fixed", c.funds, httpapi.ID(func(*http.Request) (string, error) { return "a", nil }), httpapi.Idempotent())
			httpapi.Command[Donate](api, "POST /undeclared/{id}", c.funds)
			random := func(*http.Request) (string, error) { return rand.Text(), nil }
			httpapi.Command[Donate](api, "POST /new", c.funds, httpapi.ID(random), httpapi.Idempotent())
			httpapi.Command[Donate](api, "POST /keyed/{id}", c.funds, httpapi.Set("Token", random))
			httpapi.Command[Donate](api, "POST /patient/{id}", c.funds, httpapi.AskTimeout(time.Minute))
		})
		for _, c := range []struct {
			method, path, body string
			status             int
			outcome            httpapi.Outcome
			retryable          bool
		}{
			{"POST", "/funds/a", `{"cents":666}`, 402, "", false},
			{"POST", "/funds/a", `{"cents":777}`, 503, httpapi.OutcomeUnknown, false},
			{"POST", "/funds/a", `{"cents":777,"token":"k"}`, 503, httpapi.OutcomeUnknown, true},
			// The fund stores nothing for this amount, so it wouldn't recognise the key.
			{"POST", "/undeclared/a", `{"cents":777,"token":"k"}`, 503, httpapi.OutcomeUnknown, false},
			{"POST", "/fixed", `{"cents":777,"token":"k"}`, 503, httpapi.OutcomeUnknown, true},
			{"POST", "/new", `{"cents":777,"token":"k"}`, 503, httpapi.OutcomeUnknown, false},
			{"POST", "/keyed/a", `{"cents":777}`, 503, httpapi.OutcomeUnknown, false},
			{"POST", "/func", "", 503, httpapi.OutcomeUnknown, false},
			{"GET", "/func", "", 503, httpapi.OutcomeUnknown, true},
			{"PUT", "/func", "", 503, httpapi.OutcomeUnknown, true},
			{"POST", "/panic", "", 500, httpapi.OutcomeUnknown, false},
			{"POST", "/before/a", `{"cents":1}`, 503, httpapi.OutcomeNotDone, true},
			{"POST", "/after/a", `{"cents":1}`, 503, httpapi.OutcomeDone, false},
		} {
			got := node.Request(c.method, c.path, c.body)
			problem := requireProblem(t, got, c.status, "")
			require.Equal(t, c.outcome, problem.Outcome, c)
			require.Equal(t, c.retryable, problem.Retryable, c)
			require.Equal(t, c.status == 503, got.Header.Get("Retry-After") != "", c)
			require.NotRegexp(t, "secret|had no effect", problem.Detail)
		}
		began := time.Now()
		node.Request("POST", "/patient/a", `{"cents":777}`)
		require.InDelta(t, time.Minute, time.Since(began), float64(time.Second))
	})
}

func TestTheLogNamesRoutesWhoseDeclarationMayBeWrong(t *testing.T) {
	type unusedKey struct {
		carrying[int]
		Key string `header:"Idempotency-Key"`
	}
	synctest.Test(t, func(t *testing.T) {
		log := warningsOf(t, func(n *troupe.Node) error {
			c := new(charity)
			c.startFunds(n)
			return httpapi.Serve(n, config, func(api *httpapi.API) {
				c.routes(api)
				httpapi.Command[unusedKey](api, "POST /unused/{id}", c.funds, httpapi.Idempotent())
				httpapi.Command[Donate](api, "POST /undeclared/{id}", c.funds)
				// Idempotent would be wrong here, because a retry gets another key.
				httpapi.Command[Donate](api, "POST /random/{id}", c.funds, httpapi.Set("Token", func(*http.Request) (string, error) { return rand.Text(), nil }))
			})
		}, func(node *troupetest.Node) {
			for _, path := range []string{"/funds/a", "/undeclared/a", "/undeclared/b"} {
				require.Equal(t, 503, node.WithHeader(key, "k").Request("POST", path, `{"cents":777}`).Status)
			}
			require.Equal(t, 503, node.Request("POST", "/random/a", `{"cents":777}`).Status)
		})
		require.Regexp(t, `POST /unused/.*would take effect twice`, log)
		require.Regexp(t, `POST /undeclared/.*httpapi.Idempotent`, log)
		require.Equal(t, 1, strings.Count(log, "httpapi.Idempotent"), log)
	})
}

func TestAnErrorOfTroupeKeepsItsOutcomeUnderAnotherStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := troupetest.Start(t, func(n *troupe.Node) error {
			c := new(charity)
			c.startFunds(n)
			return httpapi.Serve(n, httpapi.Config{Statuses: troupe.Statuses{actor.ErrTimeout: 408}}, c.routes)
		})
		got := node.WithHeader(key, "k").Request("POST", "/funds/a", `{"cents":777}`)
		require.Equal(t, httpapi.OutcomeUnknown, requireProblem(t, got, 408, "").Outcome)
		require.Equal(t, "1", got.Header.Get("Retry-After"))
	})
}

func TestAFullPortAnswersTypedRoutesWithAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		node := troupetest.Start(t, func(n *troupe.Node) error {
			n.Settings().HTTP.RequestsMax = 1
			mux := http.NewServeMux()
			mux.HandleFunc("GET /plain", func(http.ResponseWriter, *http.Request) { <-release })
			troupe.MustSucceed(httpapi.Mount(n, mux, config, func(api *httpapi.API) { httpapi.Func(api, "POST /typed", echo[struct{}]) }))
			return n.Serve(mux)
		})
		go node.Request("GET", "/plain", "")
		synctest.Wait()
		require.True(t, requireProblem(t, node.Request("POST", "/typed", ""), 503, "had no effect").Retryable)
		require.Regexp(t, "^503 the service is overloaded", node.Request("GET", "/plain", "").String())
	})
}

// Each donation has its own fund, and half of them have a key. The client repeats a request exactly
// if the response allows it, while nodes crash.
func TestAClientThatObeysTheProblemsNeverDonatesTwice(t *testing.T) {
	simtest.Run(t, 3, func(w *simtest.World) {
		service := troupetest.Simulate(w, func(n *troupe.Node) error {
			c := new(charity)
			c.startFunds(n)
			return httpapi.Serve(n, config, c.routes)
		}, troupetest.Config{Configure: func(s *troupe.Settings) error {
			s.Cluster.ProofOfDeath = w.Seed()%2 == 0 // without it, held requests time out too
			return nil
		}})
		nodes := service.Fleet(3)
		w.Until("the cluster has formed", time.Minute, w.AllUp(nodes...))
		gateway, victim := nodes[2], nodes[w.Rand("victim").IntN(2)]
		const donations = 40
		var outcomes [donations]httpapi.Outcome
		finished := 0
		for i := range donations {
			n := service.Node(gateway)
			gateway.Do(func() {
				n.System().Executor().Go(func() {
					outcomes[i] = donateWithRetries(n, i)
					finished++
				})
			})
			w.Run(time.Duration(w.Rand("pause").IntN(4000)) * time.Microsecond)
			if i == donations*3/4 {
				w.Crash(victim)
			}
		}
		w.Until("the donations have finished", 5*time.Minute, func() string {
			if finished < donations {
				return fmt.Sprintf("only %d have finished", finished)
			}
			return ""
		})
		w.Run(30 * time.Second)
		for i, outcome := range outcomes {
			got := service.Request(gateway, "GET", fmt.Sprint("/funds/", i), "")
			once, never := got.Body == `{"cents":1,"donor":""}`, got.Status == http.StatusNotFound
			if !(outcome == httpapi.OutcomeDone && once || outcome == httpapi.OutcomeUnknown && i%2 == 1 && (once || never)) {
				w.Failf("donation %d has the outcome %q, and its fund is %v", i, outcome, got)
			}
		}
	})
}

// donateWithRetries donates one cent to fund number i, with a key if i is even.
func donateWithRetries(n *troupe.Node, i int) httpapi.Outcome {
	body := [...]string{`{"cents":1,"token":"k"}`, `{"cents":1}`}[i%2]
	for {
		got := troupetest.Request(context.Background(), n, "POST", fmt.Sprint("/funds/", i), body)
		if got.Status == http.StatusOK {
			return httpapi.OutcomeDone
		}
		var problem httpapi.Problem
		if json.Unmarshal([]byte(got.Body), &problem) != nil || !problem.Retryable {
			return problem.Outcome
		}
		var waited actor.Latch
		n.System().Clock().AfterFunc(time.Second, func() { waited.Open() })
		_ = n.System().Wait(context.Background(), &waited) // that context never ends
	}
}
