package httpapi_test

import (
	"context"
	"encoding/json"
	"maps"
	"math/big"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// lookUp returns the part of a JSON document that the keys lead to, or "" if there is none.
func lookUp(t *testing.T, document string, keys ...string) string {
	t.Helper()
	for _, key := range keys {
		var object map[string]json.RawMessage
		require.NoError(t, json.Unmarshal([]byte(document), &object), key)
		document = string(object[key])
	}
	return document
}

func keysOf(t *testing.T, document string) []string {
	var object map[string]any
	require.NoError(t, json.Unmarshal([]byte(document), &object))
	return slices.Sorted(maps.Keys(object))
}

func TestTheDocumentIsTheSameWithoutANode(t *testing.T) {
	node, _ := start(t, nil)
	served := node.Request("GET", "/openapi.json", "").Body
	printed, err := httpapi.Describe(config, new(charity).routes)()
	require.NoError(t, err)
	require.Equal(t, strings.TrimSpace(string(printed)), served)

	signed := lookUp(t, served, "paths", "/funds/{id}/signed", "post")
	require.Equal(t, strings.Fields("201 400 401 402 403 404 409 413 415 422 500 503"), keysOf(t, lookUp(t, signed, "responses")))
	require.Contains(t, lookUp(t, served, "components", "responses", "402", "description"), errUnwelcome.Error())
	require.Contains(t, lookUp(t, signed, "parameters"), key)
	require.JSONEq(t, `[{"authorization":[]}]`, lookUp(t, signed, "security"))
	require.Empty(t, lookUp(t, served, "paths", "/funds/{id}", "post", "security"))
	require.Contains(t, lookUp(t, signed, "requestBody"), "DonateInput2")
	require.Equal(t, []string{"cents", "token"}, keysOf(t, lookUp(t, served, "components", "schemas", "DonateInput2", "properties")))
}

type (
	tree     map[string]tree
	masked   struct{ Secret string }
	assorted struct {
		stamped
		*Identity
		Map     map[string]int8 `json:",omitzero"`
		Bytes   []byte
		Array   [2]byte
		Next    *assorted
		Tree    tree
		Quoted  int64 `json:",string"`
		Big     big.Int
		IP      net.IP
		Time    *time.Time
		Masked  masked
		Colour  *string `enum:"red"`
		Size    string  `enum:"S,L" format:"email"`
		Ignored func()  `json:"-"`
	}
)

func (*masked) MarshalText() ([]byte, error) { return []byte("***"), nil }

func TestSchemasDescribeWhatEncodingJSONWrites(t *testing.T) {
	node, _ := start(t, func(_ *charity, api *httpapi.API) {
		httpapi.Func(api, "GET /x", func(context.Context, struct{}) (assorted, error) { return assorted{}, nil })
	})
	response := node.Request("GET", "/x", "").Body
	require.JSONEq(t, `{"Note":"","Bytes":null,"Array":[0,0],"Next":null,"Tree":null,"Quoted":"0","Big":0,"IP":"","Time":null,"Masked":"***","Colour":null,"Size":""}`, response)
	schema := lookUp(t, node.Request("GET", "/openapi.json", "").Body, "components", "schemas", "Assorted")
	require.JSONEq(t, `{
		"Note": {"type":"string"}, "Size": {"type":"string"}, "User": {"type":"string"}, "Role": {"type":"string"},
		"Map": {"type":["object","null"], "additionalProperties":{"type":"integer","format":"int32","minimum":-128,"maximum":127}},
		"Bytes": {"type":["string","null"], "contentEncoding":"base64"},
		"Array": {"type":"array", "minItems":2, "maxItems":2, "items":{"type":"integer","format":"int32","minimum":0,"maximum":255}},
		"Next": {"anyOf":[{"$ref":"#/components/schemas/Assorted"}, {"type":"null"}]},
		"Tree": {"type":["object","null"], "additionalProperties":{}},
		"Quoted": {"type":"string"}, "Big": {}, "IP": {"type":"string"}, "Masked": {"type":"string"},
		"Time": {"type":["string","null"], "format":"date-time"},
		"Colour": {"type":["string","null"], "enum":["red",null]}
	}`, lookUp(t, schema, "properties"))
	var required []string
	require.NoError(t, json.Unmarshal([]byte(lookUp(t, schema, "required")), &required))
	require.ElementsMatch(t, keysOf(t, response), required)
}

func TestTypesWithTheSameNameGetSeparateSchemas(t *testing.T) {
	type Problem struct{ Puzzle string }
	cfg := httpapi.Config{EditDocument: func(d *huma.OpenAPI) { d.Info.Description = "Puzzles" }}
	document, log := serveDocument(t, cfg, routeEcho[Problem])
	require.Equal(t, []string{"FieldError", "Problem", "Problem2", "ProblemInput"}, keysOf(t, lookUp(t, document, "components", "schemas")))
	require.Equal(t, `"Puzzles"`, lookUp(t, document, "info", "description"))
	require.Regexp(t, `Problem2.*Config.SchemaNames`, log)

	cfg.SchemaNames = map[reflect.Type]string{reflect.TypeFor[Problem](): "Puzzle"}
	document, log = serveDocument(t, cfg, routeEcho[*Problem])
	require.Equal(t, []string{"FieldError", "Problem", "Puzzle", "PuzzleInput"}, keysOf(t, lookUp(t, document, "components", "schemas")))
	require.NotContains(t, log, "SchemaNames")
}

func TestAChosenSchemaNameIsReserved(t *testing.T) {
	type (
		Item struct{ First int }
		ware struct{ Second int }
	)
	document, _ := serveDocument(t, httpapi.Config{SchemaNames: map[reflect.Type]string{reflect.TypeFor[ware](): "Item"}}, func(api *httpapi.API) {
		httpapi.Func(api, "POST /first", echo[Item])
		httpapi.Func(api, "POST /second", echo[ware])
	})
	require.Contains(t, lookUp(t, document, "components", "schemas", "Item"), "Second")
	require.Contains(t, lookUp(t, document, "components", "schemas", "ItemInput"), "Second")
}

// serveDocument starts a node with the routes, and returns their document and the node's warnings.
func serveDocument(t *testing.T, cfg httpapi.Config, declare func(*httpapi.API)) (document, log string) {
	log = warningsOf(t, func(n *troupe.Node) error { return httpapi.Serve(n, cfg, declare) }, func(node *troupetest.Node) {
		document = node.Request("GET", "/openapi.json", "").Body
	})
	return document, log
}

func TestTheDocumentShowsWhichCredentialsARouteNeeds(t *testing.T) {
	session, apiKey := httpapi.Credentials{Cookie: "session"}, httpapi.Credentials{Header: "X-API-Key", AuthScheme: "Basic"}
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		httpapi.State(api, "GET /mine", c.reader, httpapi.ID(userOf))
		httpapi.Func(api, "GET /checked", echo[invoiceQuery], ownCustomer)
		either := api.With(httpapi.DocSecurity(session, apiKey))
		httpapi.State(either, "GET /either", c.reader, httpapi.ID(userOf))
		httpapi.State(either, "GET /public", c.reader, httpapi.ID(func(*http.Request) (string, error) { return "a", nil }), httpapi.DocSecurity())
		httpapi.State(api, "GET /session", c.reader, httpapi.ID(userOf), httpapi.DocSecurity(session))
	})
	document := node.Request("GET", "/openapi.json", "").Body
	for path, security := range map[string]string{
		"/mine": `[{"authorization":[]}]`, "/checked": `[{"authorization":[]}]`, "/public": `[]`,
		"/either": `[{"cookie-session":[]}, {"authorization-basic":[], "header-X-API-Key":[]}]`,
	} {
		require.JSONEq(t, security, lookUp(t, document, "paths", path, "get", "security"), path)
	}
	require.JSONEq(t, `{
		"authorization": {"type":"http", "scheme":"bearer"}, "authorization-basic": {"type":"http", "scheme":"basic"},
		"cookie-session": {"type":"apiKey", "in":"cookie", "name":"session"},
		"header-X-API-Key": {"type":"apiKey", "in":"header", "name":"X-API-Key"}
	}`, lookUp(t, document, "components", "securitySchemes"))
	for path, challenge := range map[string]string{"/mine": `Bearer realm="API"`, "/either": `Basic realm="API"`, "/session": ""} {
		got := node.Request("GET", path, "")
		requireProblem(t, got, 401, "credentials")
		require.Equal(t, challenge, got.Header.Get("WWW-Authenticate"))
	}
}

func TestTypesThatContainThemselvesGetAFiniteSchemaOrAnError(t *testing.T) {
	type (
		outline     []outline
		listPointer *[]listPointer
		selfPointer *selfPointer
		Recursive   struct {
			Outline outline
			List    listPointer
			Hidden  selfPointer `json:"-"`
		}
	)
	document, err := httpapi.Describe(httpapi.Config{}, routeEcho[Recursive])()
	require.NoError(t, err)
	require.JSONEq(t, `{
		"Outline": {"type":["array","null"], "items":{}},
		"List": {"type":["array","null"], "items":{"type":["array","null"], "items":{}}}
	}`, lookUp(t, string(document), "components", "schemas", "Recursive", "properties"))

	_, err = httpapi.Describe(httpapi.Config{}, routeEcho[struct{ P selfPointer }])()
	require.ErrorContains(t, err, "only points to pointers")
}
