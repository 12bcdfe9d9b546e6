package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
)

// webhook is a URL whose errors are partly the program's own.
type webhook string

func (w *webhook) UnmarshalText(text []byte) error {
	u, err := url.Parse(string(text))
	switch {
	case err != nil:
		return errors.Unwrap(err)
	case u.Scheme != "https":
		return fmt.Errorf("the scheme of %s is wrong", strings.ToUpper(string(text)))
	case u.User != nil:
		return errors.New("an https URL must have no password")
	}
	return nil
}

// pin decodes itself from an object.
type pin struct{}

func (*pin) UnmarshalJSON(data []byte) error {
	var p struct{ Digits int }
	if err := json.Unmarshal(data, &p); err != nil {
		return err
	}
	return fmt.Errorf("%d is too simple", p.Digits)
}

// routeAccept declares a route whose response doesn't contain its input.
func routeAccept[In any](api *httpapi.API) {
	httpapi.Func(api, "POST /x", func(context.Context, In) (bool, error) { return true, nil })
}

func TestTroupesOwnErrorsQuoteNoValue(t *testing.T) {
	node := serve(t, httpapi.Config{}, routeAccept[struct {
		URI      string `format:"uri"`
		Email    string `format:"email"`
		UUID     string `format:"uuid"`
		Regex    string `format:"regex"`
		Time     time.Time
		ByNumber map[int8]int
		Quoted   int8 `json:",string"`
		Flag     bool `json:",string"`
		Small    int32
		Any      any
		PIN      pin
	}])
	for _, body := range []string{
		`{"URI":"https://ada:4711@a b"}`, `{"Email":"a@b 4711"}`, `{"UUID":"4711` + strings.Repeat("a", 41) + `"}`, `{"Regex":"(4711"}`,
		`{"Time":"4711"}`, `{"ByNumber":{"4711":1}}`, `{"ByNumber":{"x/4711":1}}`,
		`{"Quoted":"4711"}`, `{"Quoted":"x4711"}`, `{"Flag":"x4711"}`,
		`{"Small":47114711471147}`, `{"Any":4711e999}`, `{"PIN":{"Digits":4711.5}}`,
	} {
		got := node.Request("POST", "/x", body)
		require.Equal(t, 422, got.Status, body)
		require.NotContains(t, got.Body, "4711")
	}
	require.NotContains(t, node.Request("POST", "/x?hook=%§", "").Body, "§")
	require.NotContains(t, requireProblem(t, node.Request("POST", "/x", `{"URI":@}`), 400, "byte 8: invalid character looking for").Detail, "@")
}

type (
	hooked struct{ Hook webhook }
	// Embedded and Keyring are structs whose fields are promoted.
	Embedded struct{ Promoted webhook }
	Keyring  struct{ Key webhook }
	// described has a schema that doesn't reveal the Go type of its field.
	described hooked
	// secretHook is declared as a secret by its schema.
	secretHook struct{ webhook }
	// login decodes itself, and has a secret among its fields.
	login struct {
		Password string `writeOnly:"true"`
	}
)

func (described) Schema(huma.Registry) *huma.Schema { return &huma.Schema{Type: huma.TypeObject} }

func (secretHook) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AnyOf: []*huma.Schema{{Type: huma.TypeString, Format: "password"}}}
}

func (*login) UnmarshalJSON(data []byte) error { return fmt.Errorf("%s is wrong", data) }

func TestAClientSeesTheErrorOfAType(t *testing.T) {
	const advice = "the scheme of FTP://HOST is wrong"
	node := serve(t, httpapi.Config{}, routeAccept[struct {
		Secret webhook `format:"password"`
		Hook   webhook
		Hooks  []*hooked
		ByHook map[webhook]int
		PIN    pin
		Query  webhook `query:"hook"`
	}])
	requireVerdicts(t, node, map[string]string{
		`{"Secret":"https://host","Hook":"ftp://host"}`: "body.Hook: " + advice,
		`{"Hooks":[{"Hook":"ftp://host"}]}`:             "body.Hooks[0].Hook: " + advice,
		`{"ByHook":{"ftp://host":1}}`:                   "body.ByHook: " + advice,
		`{"PIN":{"Digits":4711}}`:                       "4711 is too simple",
		`{"Secret":"https://ada:4711@host"}`:            "body.Secret: an https URL must have no password",
	})
	requireProblem(t, node.Request("POST", "/x?hook=ftp://host", ""), 422, "query.hook: "+advice)
	requireVerdicts(t, serve(t, httpapi.Config{}, routeAccept[struct {
		Described described
		PIN       pin
	}]), map[string]string{`{"Described":{"Hook":"ftp://host"}}`: advice, `{"PIN":null}`: "0 is too simple"})
}

func TestTheErrorOfATypeRepeatsNoSecret(t *testing.T) {
	node := serve(t, httpapi.Config{}, routeAccept[struct {
		Password  *webhook             `format:"password"`
		Passwords []webhook            `format:"password"`
		Regexp    *regexp.Regexp       `writeOnly:"true"`
		Address   netip.Addr           `writeOnly:"true"`
		IP        net.IP               `writeOnly:"true"`
		Big       *big.Int             `writeOnly:"true"`
		PIN       pin                  `writeOnly:"true"`
		ByTime    map[time.Time]int    `writeOnly:"true"`
		Lists     map[string][]webhook `writeOnly:"true"`
		Struct    hooked               `writeOnly:"true"`
		Pointer   *hooked              `writeOnly:"true"`
		Described described            `writeOnly:"true"`
		Query     []webhook            `writeOnly:"true" query:"hook"`
		Header    webhook              `header:"Hook"`
		Embedded  `writeOnly:"true"`
		Keyring   `format:"password"`
		Provided  secretHook
		Login     login
		Inner     struct {
			Required *hooked `writeOnly:"true" required:"true"`
		}
	}])
	for _, body := range []string{
		`{"Password":"https://ada:4711x"}`, `{"Passwords":["ftp://ada:4711@host"]}`, `{"Regexp":"abc[4711"}`, `{"Address":"4711"}`, `{"IP":"x4711"}`,
		`{"Big":"4711"}`, `{"PIN":{"Digits":4711}}`, `{"ByTime":{"4711":1}}`, `{"Lists":{"a":["ftp://4711"]}}`, `{"Struct":{"Hook":"ftp://4711"}}`,
		`{"Pointer":{"Hook":"ftp://4711"}}`, `{"Described":{"Hook":"ftp://4711"}}`, `{"Promoted":"ftp://4711"}`, `{"Provided":"ftp://4711"}`,
		`{"Key":"ftp://4711"}`, `{"Login":{"Password":"4711"}}`, `{"Inner":{"Required":{"Hook":"ftp://4711"}}}`,
	} {
		got := node.Request("POST", "/x", body)
		requireProblem(t, got, 422, "doesn't have the form")
		require.NotContains(t, got.Body, "4711", body)
	}
	requireProblem(t, node.Request("POST", "/x?hook=ftp://4711", ""), 422, "query.hook[0]: the value doesn't have the form")
	requireProblem(t, node.WithHeader("Hook", "ftp://4711").Request("POST", "/x", ""), 422, "header.Hook: the value doesn't have the form")
}
