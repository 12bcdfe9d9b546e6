package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The entity of these tests is a fund, which collects donations.
type (
	FundCommand interface{ actor.Protocol[FundCommand] }
	Donate      struct {
		actor.MessageOf[FundCommand]
		actor.Returns[int]
		persistence.Timed
		persistence.Refusal
		Donor string `json:"donor"`
		Cents int    `json:"cents" required:"true" minimum:"1"`
		Token string `json:"token"`
	}
	SetPIN struct {
		actor.MessageOf[FundCommand]
		actor.Returns[bool]
		PIN string `json:"pin"`
		Key string `header:"Idempotency-Key"`
	}
	Dissolve struct {
		actor.MessageOf[FundCommand]
		actor.Returns[bool]
	}
	Fund struct {
		Cents      int
		Donor, PIN string
	}
	PublicFund struct {
		Cents int    `json:"cents"`
		Donor string `json:"donor"`
	}
)

func (d Donate) CommandID() persistence.CommandID { return persistence.CommandID{Key: d.Token} }
func (s SetPIN) CommandID() persistence.CommandID { return persistence.CommandID{Key: s.Key} }
func (f *Fund) Inspect() any                      { return PublicFund{f.Cents, f.Donor} }

// A fund refuses donations of refusedCents, and never answers those of ignoredCents.
const refusedCents, ignoredCents = 666, 777

var errUnwelcome = errors.New("the donation is unwelcome")

var config = httpapi.Config{Statuses: troupe.Statuses{errUnwelcome: http.StatusPaymentRequired}, AuthScheme: "Bearer", BodyMax: 4096}

type Funds struct {
	persistence.StateEffects[Fund]
	decisions *atomic.Int64
}

func (b Funds) Decide(f Fund, command FundCommand) persistence.Effect[Fund, Fund] {
	b.decisions.Add(1)
	switch c := command.(type) {
	case Donate:
		if c.Cents == refusedCents {
			return b.Refuse(errUnwelcome)
		}
		if c.Cents == ignoredCents {
			return b.None()
		}
		f.Cents, f.Donor = f.Cents+c.Cents, c.Donor
		return persistence.Reply(b.Persist(f), c, f.Cents)
	case SetPIN:
		f.PIN = c.PIN
		return persistence.Reply(b.Persist(f), c, true)
	case Dissolve:
		return persistence.Reply(b.Delete(), c, true)
	}
	return b.Unhandled()
}

// charity is the service of these tests.
type charity struct {
	decisions atomic.Int64
	funds     *troupe.Entities[FundCommand]
	reader    troupe.Reader[Fund, Fund]
}

func (c *charity) startFunds(n *troupe.Node) {
	troupe.MustSucceed(n.Register(troupe.Named[Donate]("test.Donate.v1"), troupe.Named[SetPIN]("test.SetPIN.v1"),
		troupe.Named[Dissolve]("test.Dissolve.v1"), troupe.Named[Fund]("test.Fund.v1"), troupe.NamedError("test.Unwelcome.v1", errUnwelcome)))
	c.funds = troupe.Must(troupe.DurableState(n, "fund", Funds{decisions: &c.decisions}))
	c.reader = troupe.Must(troupe.NewReader[Fund, Fund](n, c.funds))
}

func (c *charity) routes(api *httpapi.API) {
	httpapi.Command[Donate](api, "POST /funds/{id}", c.funds, httpapi.Idempotent())
	httpapi.Command[Donate](api, "POST /funds/{id}/signed", c.funds, httpapi.Set("Donor", userOf), httpapi.Status(http.StatusCreated))
	httpapi.Command[SetPIN](api, "PUT /funds/{id}/pin", c.funds)
	httpapi.Command[Dissolve](api, "DELETE /funds/{id}", c.funds, httpapi.Status(http.StatusNoContent))
	httpapi.State(api, "GET /funds/{id}", c.reader)
	httpapi.Live(api, "GET /funds/{id}/live", c.reader)
}

// start runs a charity with its usual routes, and those that more declares. more may be nil.
func start(t testing.TB, more func(*charity, *httpapi.API)) (*troupetest.Node, *charity) {
	c := new(charity)
	return troupetest.Start(t, func(n *troupe.Node) error {
		c.startFunds(n)
		return httpapi.Serve(n, config, func(api *httpapi.API) {
			c.routes(api)
			if more != nil {
				more(c, api)
			}
		})
	}), c
}

// warningsOf starts a node, calls use, stops the node, and returns the warnings that it has logged.
func warningsOf(t *testing.T, setup func(*troupe.Node) error, use func(*troupetest.Node)) string {
	var log lockedBuffer
	var cfg troupetest.Config
	cfg.Settings.System.Logger = new(zerolog.New(&log).Level(zerolog.WarnLevel))
	node := troupetest.Start(t, setup, cfg)
	use(node)
	require.NoError(t, node.Stop(t.Context()))
	log.mu.Lock()
	defer log.mu.Unlock()
	return log.text.String()
}

type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(line)
}

func userOf(r *http.Request) (string, error) {
	if user := r.Header.Get("User"); user != "" {
		return user, nil
	}
	return "", httpapi.ErrUnauthenticated
}

func echo[T any](_ context.Context, in T) (T, error) { return in, nil }

// requireProblem checks that got is a well-formed error response with the given status and cause.
func requireProblem(t *testing.T, got troupetest.Response, status int, cause string) (problem httpapi.Problem) {
	t.Helper()
	require.Equal(t, status, got.Status, got.Body)
	require.Equal(t, "application/problem+json", got.Header.Get("Content-Type"))
	require.NoError(t, json.Unmarshal([]byte(got.Body), &problem))
	require.Equal(t, status, problem.Status)
	require.Contains(t, problem.Detail, cause)
	require.EqualValues(t, problem.Outcome, got.Header.Get("Troupe-Outcome"))
	return problem
}
