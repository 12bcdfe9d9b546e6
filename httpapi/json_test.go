package httpapi_test

import (
	"encoding/json/jsontext"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// opaqueAmount has data, but no field that encoding/json sees.
	opaqueAmount struct{ cents int }
	// shout has only the methods of encoding/json/v2, and accepts only capitals.
	shout struct{ text string }
	price struct {
		Cents int `json:"cents,case:strict" required:"true" minimum:"1"`
	}
	offer struct {
		Name  shout  `json:"name"`
		Price *price `json:",embed"`
	}
	withOthers struct {
		Other map[string]int `json:",embed"`
	}
)

func (s shout) MarshalJSONTo(e *jsontext.Encoder) error { return e.WriteToken(jsontext.String(s.text)) }

func (s *shout) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	s.text = token.String()
	if s.text != strings.ToUpper(s.text) {
		return errors.New("want capitals")
	}
	return nil
}

func TestARouteFollowsTheTagOptionsAndMethodsOfGo127(t *testing.T) {
	node := serve(t, httpapi.Config{}, func(api *httpapi.API) {
		httpapi.Func(api, "POST /top", echo[offer])
		httpapi.Func(api, "POST /nested", echo[struct{ Offer offer }])
	})
	for path, form := range map[string]string{"/top": "@", "/nested": `{"Offer":@}`} {
		post := func(object string) troupetest.Response {
			return node.Request("POST", path, strings.Replace(form, "@", object, 1))
		}
		require.Equal(t, "200 "+strings.Replace(form, "@", `{"name":"LAMP","cents":5}`, 1), post(`{"Name":"LAMP","cents":5}`).String())
		requireProblem(t, post(`{"Cents":5}`), 422, "unknown field")
		requireProblem(t, post(`{"Price":{"cents":5}}`), 422, "unknown field")
		requireProblem(t, post(`{"cents":0}`), 422, ">= 1")
		requireProblem(t, post(`{"name":"lamp","cents":5}`), 422, "name: want capitals")
	}
}

func TestARouteWithAnEmbeddedMapIsRefused(t *testing.T) {
	for _, declare := range []func(*httpapi.API){routeAccept[withOthers], routeAccept[struct{ Nested []withOthers }]} {
		_, err := httpapi.Describe(httpapi.Config{}, declare)()
		require.ErrorContains(t, err, "the field Other has the option embed")
	}
	inVirtualTime(t, "a response", func(t *testing.T) {
		require.ErrorContains(t, refusalOf[withOthers](t), "the field Other has the option embed")
	})
}

func TestAStructWithDataIsNeverSentAsAnEmptyObject(t *testing.T) {
	const refusal = "the JSON of a httpapi_test.opaqueAmount would be {}"
	inVirtualTime(t, "a result", func(t *testing.T) {
		require.ErrorContains(t, refusalOf[struct{ Amounts []*opaqueAmount }](t), refusal)
	})
	inVirtualTime(t, "a view", func(t *testing.T) {
		_, err := serveResult(t, 5, httpapi.SharedView(func(cents int) (opaqueAmount, error) { return opaqueAmount{cents}, nil }))
		require.ErrorContains(t, err, refusal)
	})
	inVirtualTime(t, "a result that a view replaces", func(t *testing.T) {
		got, err := serveResult(t, opaqueAmount{5}, httpapi.SharedView(func(a opaqueAmount) (int, error) { return a.cents, nil }))
		require.NoError(t, err)
		require.Equal(t, "200 5", got.String())
	})
	inVirtualTime(t, "an interface", func(t *testing.T) {
		got, err := serveResult(t, struct{ Err error }{errors.New("declined")})
		require.NoError(t, err)
		require.Equal(t, http.StatusInternalServerError, got.Status)
	})
	t.Run("a handler of the program", func(t *testing.T) {
		w := httptest.NewRecorder()
		troupe.Statuses{}.Respond(w, httptest.NewRequest("GET", "/", nil), opaqueAmount{5}, nil)
		require.Equal(t, http.StatusInternalServerError, w.Code)
	})
}
