package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

var (
	errSoldOut   = errors.New("sold out")
	errLastOne   = fmt.Errorf("somebody was faster: %w", errSoldOut)
	errWithdrawn = fmt.Errorf("%w: withdrawn", errSoldOut)
	errClosed    = codec.NewError("test.Closed.v1", "closed")
	errNameless  = errors.New("nameless")

	soldOut = troupe.NamedError("test.A.SoldOut.v1", errSoldOut)
	lastOne = troupe.NamedError("test.B.LastOne.v1", errLastOne)

	shopConfig = httpapi.Config{Statuses: troupe.Statuses{errSoldOut: 410, errWithdrawn: 410, errLastOne: 409, errClosed: 409, errNameless: 409}}
)

func TestAProblemHasTheCodeOfItsCause(t *testing.T) {
	causes := []struct {
		err    error
		status int
		code   string
	}{
		{fmt.Errorf("order 7: %w", errSoldOut), 410, "test.A.SoldOut.v1"},
		{errLastOne, 409, "test.B.LastOne.v1"},
		{errors.Join(errSoldOut, errClosed), 409, "test.Closed.v1"}, // the code belongs to the status and the detail
		{errWithdrawn, 410, "test.Withdrawn.v1"},                    // although the text of errSoldOut is the detail
		{errNameless, 409, ""},
		{httpapi.ErrForbidden, 403, "troupe.Forbidden"},
		{saga.ErrNotFound, 404, "troupe.NotFound"},
		{saga.ErrCompensated, 409, "troupe.saga.Compensated"},
		{saga.ErrStatus, 409, "troupe.saga.Status"},
		{persistence.ErrRepeated, 409, "troupe.persistence.Repeated"},
		{actor.ErrOverloaded, 503, "troupe.Unavailable"},
		{codec.NewError("test.Secret.v1", "unmapped"), 500, "troupe.Internal"},
	}
	node := troupetest.Start(t, func(n *troupe.Node) error {
		troupe.MustSucceed(n.Register(soldOut, lastOne, troupe.NamedError("test.Withdrawn.v1", errWithdrawn),
			troupe.NamedError("test.Forbidden.v1", httpapi.ErrForbidden)))
		return httpapi.Serve(n, shopConfig, func(api *httpapi.API) {
			httpapi.Func(api, "GET /fail", func(_ context.Context, in struct{ Cause int }) (int, error) { return 0, causes[in.Cause].err })
		})
	})
	for i, c := range causes {
		require.Equal(t, c.code, requireProblem(t, node.Request("GET", fmt.Sprint("/fail?Cause=", i), ""), c.status, "").Code, c.err)
	}
	require.Equal(t, "troupe.Invalid", requireProblem(t, node.Request("GET", "/fail?Cause=x", ""), 422, "").Code)
}

func TestACodeSurvivesTheWayThroughAnEntity(t *testing.T) {
	node, _ := start(t, nil)
	require.Equal(t, "test.Unwelcome.v1", requireProblem(t, node.Request("POST", "/funds/a", `{"cents":666}`), 402, "").Code)
	conflict := node.WithHeader(key, "a").Request("POST", "/funds/a", `{"cents":1,"token":"b"}`)
	require.Equal(t, "troupe.KeyConflict", requireProblem(t, conflict, 409, "").Code)
}

func TestTheDocumentListsTheCodesOfEachRoute(t *testing.T) {
	routes := func(api *httpapi.API) {
		shop := api.With(httpapi.DocErrors(troupe.NamedError("test.Closed.v1", errClosed)))
		httpapi.Func(shop, "POST /orders", echo[struct{}], httpapi.DocErrors(soldOut, lastOne))
		httpapi.Func(api, "GET /orders", echo[struct{}])
	}
	node := troupetest.Start(t, func(n *troupe.Node) error {
		require.ErrorContains(t, httpapi.Serve(n, shopConfig, routes), "pass it to Node.Register first")
		troupe.MustSucceed(n.Register(soldOut, lastOne))
		return httpapi.Serve(n, shopConfig, routes)
	})
	served := node.Request("GET", "/openapi.json", "").Body
	printed, err := httpapi.Describe(shopConfig, routes)()
	require.NoError(t, err)
	require.Equal(t, strings.TrimSpace(string(printed)), served)

	const own = `"troupe.KeyConflict","troupe.persistence.Repeated","troupe.saga.Compensated","troupe.saga.Status"`
	responses := lookUp(t, served, "paths", "/orders", "post", "responses")
	require.JSONEq(t, `["test.B.LastOne.v1","test.Closed.v1",`+own+`]`, lookUp(t, responses, "409", "x-codes"))
	require.JSONEq(t, `["test.A.SoldOut.v1"]`, lookUp(t, responses, "410", "x-codes"))
	require.JSONEq(t, `{"$ref":"#/components/responses/409"}`, lookUp(t, served, "paths", "/orders", "get", "responses", "409"))
	require.JSONEq(t, `[`+own+`]`, lookUp(t, served, "components", "responses", "409", "x-codes"))
}
