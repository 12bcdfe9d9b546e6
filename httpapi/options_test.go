package httpapi_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
)

// ofCustomer is implemented by the inputs that concern one customer.
type ofCustomer interface{ customer() string }

type invoiceQuery struct{ Customer string }

func (q invoiceQuery) customer() string { return q.Customer }

// ownCustomer lets users make requests only about themselves.
var ownCustomer = httpapi.Check(func(r *http.Request, in ofCustomer) error {
	if in.customer() != r.Header.Get("User") {
		return httpapi.ErrForbidden
	}
	return nil
})

func TestACheckSeesWhatTheTargetWouldReceive(t *testing.T) {
	node, c := start(t, func(c *charity, api *httpapi.API) {
		own := api.With(ownCustomer)
		httpapi.Func(own, "GET /invoices", echo[invoiceQuery])
		httpapi.Func(own, "POST /invoices", echo[*invoiceQuery])
		httpapi.Command[Donate](api, "POST /checked/{id}", c.funds, httpapi.Set("Donor", userOf), httpapi.Check(func(_ *http.Request, d Donate) error {
			if d.Donor != "ada" || d.Token != "k" || d.Cents > 10 {
				return errUnwelcome
			}
			return nil
		}))
	})
	ada := node.WithHeader("User", "ada")
	require.Equal(t, `200 {"Customer":"ada"}`, ada.Request("GET", "/invoices?Customer=ada", "").String())
	requireProblem(t, ada.Request("GET", "/invoices?Customer=bert", ""), 403, "allowed")
	requireProblem(t, ada.Request("POST", "/invoices", `{"customer":"bert"}`), 403, "allowed")

	keyed := ada.WithHeader(key, "k")
	requireProblem(t, keyed.Request("POST", "/checked/a", `{"cents":0}`), 422, "body.cents")
	require.Equal(t, httpapi.OutcomeNotDone, requireProblem(t, keyed.Request("POST", "/checked/a", `{"cents":11}`), 402, "unwelcome").Outcome)
	require.Zero(t, c.decisions.Load())
	require.Equal(t, "200 10", keyed.Request("POST", "/checked/a", `{"cents":10}`).String())
}
