package httpapi_test

import (
	"encoding/json"
	"math/big"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// serve runs a node that has only the routes of declare.
func serve(t testing.TB, cfg httpapi.Config, declare func(*httpapi.API)) *troupetest.Node {
	return troupetest.Start(t, func(n *troupe.Node) error { return httpapi.Serve(n, cfg, declare) })
}

// requireVerdicts posts each body to /x. The response must be 422 with the cause that the body maps
// to, or 200 if that is empty.
func requireVerdicts(t *testing.T, node *troupetest.Node, causes map[string]string) {
	t.Helper()
	for body, cause := range causes {
		got := node.Request("POST", "/x", body)
		if cause == "" {
			require.Equal(t, 200, got.Status, "%s: %s", body, got.Body)
		} else {
			require.Equal(t, 422, got.Status, body)
			requireProblem(t, got, 422, cause)
		}
	}
}

func TestAQueryParameterHasOneSpelling(t *testing.T) {
	type search struct {
		Kind  string   `query:"kind"`
		Tags  []string `query:"tags"`
		Limit int
	}
	node := serve(t, httpapi.Config{}, func(api *httpapi.API) { httpapi.Func(api, "GET /x", echo[search]) })
	require.Equal(t, `200 {"Kind":"a","Tags":["b"],"Limit":1}`, node.Request("GET", "/x?%6Bind=a&tags=b&Limit=1&other=1", "").String())
	for _, query := range []string{"Kind=a", "kind=a&KIND=a", "\u212Aind=a", "tags=a&tag\u017F=b", "KIND", "limit=1"} {
		requireProblem(t, node.Request("GET", "/x?"+query, ""), 422, "another letter case")
	}
	requireProblem(t, node.Request("GET", "/x?kind=a&kind=b", ""), 422, "more than once")
	requireProblem(t, node.Request("GET", "/x?limit=1;kind=b", ""), 400, "escape each % and ;")

	_, err := httpapi.Describe(httpapi.Config{}, func(api *httpapi.API) {
		httpapi.Func(api, "GET /x", echo[struct {
			Tagged string `query:"kind"`
			Kind   string
		}])
	})()
	require.ErrorContains(t, err, "another field already reads")
}

func TestUniqueItemsComparesWhatTheTargetReceives(t *testing.T) {
	type (
		item struct {
			Name  string
			Count int `default:"1"`
			Limit *int
		}
		lists struct {
			Ints   []int64           `uniqueItems:"true"`
			Floats []float32         `uniqueItems:"true"`
			Any    []any             `uniqueItems:"true"`
			Items  []*item           `uniqueItems:"true"`
			Maps   []map[string]int  `uniqueItems:"true"`
			Times  []time.Time       `uniqueItems:"true"`
			Emails []string          `uniqueItems:"true" format:"email"`
			Raw    []json.RawMessage `uniqueItems:"true"`
		}
	)
	const twice = "unique"
	requireVerdicts(t, serve(t, httpapi.Config{}, routeEcho[lists]), map[string]string{
		`{"Ints":[1,1.0]}`: twice, `{"Ints":[100,1e2]}`: twice, `{"Ints":[0,-0]}`: twice, `{"Ints":[1,-1,10,0]}`: "",
		`{"Floats":[0.1,0.10000000001]}`: twice, `{"Floats":[0.1,0.11]}`: "",
		`{"Any":[1,10e-1]}`: twice, `{"Any":["a","\u0061"]}`: twice, `{"Any":[null,null]}`: twice,
		`{"Any":[1,"1",0,"",null,false,true,"true",[],{},[[]],[null],[1,2],[2,1],{"a":null}]}`: "",
		`{"Any":[{"a":1,"b":2},{"b":2.0,"a":1}]}`:                                              twice, `{"Any":[{"a":1,"b":2},{"a":2,"b":1},{"A":1,"b":2}]}`: "",
		`{"Raw":[18446744073709551616,18446744073709551617]}`: "", `{"Raw":[[1, 2],[1,2]]}`: twice,
		`{"Items":[{"Name":"a"},{"NAME":"a"}]}`: twice, `{"Items":[{},{"Count":1}]}`: twice, `{"Items":[{},{"Name":"","Limit":null}]}`: twice,
		`{"Items":[{},null,{"Count":0},{"Limit":0},{"Count":2},{"Limit":2}]}`: "",
		`{"Maps":[{"a":2},{"a":1,"a":2}]}`:                                    twice, `{"Maps":[{},{"a":0},null]}`: "",
		`{"Times":["2030-01-01T01:00:00+01:00","2030-01-01 00:00:00.0Z"]}`: twice,
		`{"Emails":["a@b.c","a@b.c "]}`:                                    twice,
	})
}

func TestConstraintsOfMapsAndQuotedNumbersAreEnforced(t *testing.T) {
	type constrained struct {
		Labels []map[string]int `minProperties:"2" maxProperties:"3" maxItems:"2"`
		Ptrs   *[]*map[int]bool `maxProperties:"1"`
		Code   int              `json:",string" maxLength:"2"`
		Card   string           `dependentRequired:"Holder"`
		Holder *string
		Raw    json.RawMessage `enum:"[1],{\"a\":2}"`
	}
	requireVerdicts(t, serve(t, httpapi.Config{}, routeEcho[constrained]), map[string]string{
		`{"Labels":[{"a":1,"b":1},null]}`: "", `{"Labels":[{"a":1,"a":1}]}`: "body.Labels[0]: expected object with at least 2",
		`{"Labels":[{"a":1,"b":1,"c":1,"d":1}]}`: "at most 3", `{"Labels":[null,null,null]}`: "array length <= 2",
		`{"Ptrs":[{"1":true,"2":true}]}`: "at most 1", `{"Code":"12"}`: "", `{"Code":"123"}`: "length <= 2",
		`{"card":"1"}`: "Holder to be present", `{"Card":"1","Holder":null}`: "Holder to be present", `{"Card":"1","holder":"a"}`: "",
		`{"Raw":[1.0]}`: "", `{"Raw":{"a":2}}`: "", `{"Raw":{"a":1}}`: "one of the values",
	})
}

type (
	pet struct{ json.RawMessage }
	cat struct {
		Kind  string
		Lives int `maximum:"9"`
	}
	dog struct {
		Kind  string
		Lives int `maximum:"1"`
	}
	contact struct{ json.RawMessage }
)

func (pet) Schema(r huma.Registry) *huma.Schema {
	cats, dogs := r.Schema(reflect.TypeFor[cat](), true, ""), r.Schema(reflect.TypeFor[dog](), true, "")
	return &huma.Schema{OneOf: []*huma.Schema{cats, dogs}, Discriminator: &huma.Discriminator{
		PropertyName: "Kind", Mapping: map[string]string{"cat": cats.Ref, "dog": dogs.Ref},
	}}
}

func (contact) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		AnyOf: []*huma.Schema{{Type: huma.TypeInteger}, {Type: huma.TypeString, Format: "email"}, {Type: huma.TypeObject, Required: []string{"phone"}}},
		AllOf: []*huma.Schema{{Not: &huma.Schema{Const: 110.0}}},
	}
}

type alternatives struct {
	Pet     pet
	Contact contact
	Formula formula
}

func TestAProviderMayOfferAlternatives(t *testing.T) {
	requireVerdicts(t, serve(t, httpapi.Config{}, routeEcho[alternatives]), map[string]string{
		`{"Pet":{"Kind":"cat","Lives":1}}`: "", `{"Pet":{"Kind":"dog","Lives":null}}`: "", `{"Pet":{"Kind":"fox","Lives":5}}`: "",
		`{"Pet":{"Kind":"dog","Lives":5}}`: "exactly one", `{"Pet":{"Kind":"fox"}}`: "exactly one", `{"Pet":{}}`: "exactly one", `{"Pet":1}`: "exactly one",
		`{"Contact":5.0}`: "", `{"Contact":"a@b.c"}`: "", `{"Contact":{"phone":1}}`: "", `{"Contact":110}`: "all of",
		`{"Contact":5.5}`: "at least one", `{"Contact":"a@b.c "}`: "at least one", `{"Contact":{}}`: "at least one",
		`{"Formula":{"Of":[{"Plus":true}],"Times":true}}`: "", `{"Formula":{"Of":[{"Of":[]}],"Times":true}}`: "exactly one",
	})
}

func TestNumbersAreCheckedExactly(t *testing.T) {
	type numbers struct {
		Price    float64 `multipleOf:"0.01"`
		Even     int64   `multipleOf:"2"`
		Quarters float64 `multipleOf:"0.25"`
		Share    float64 `exclusiveMinimum:"0" exclusiveMaximum:"1"`
		Size     int     `enum:"1,2"`
		Count    uint32
		Small    float32
		Big      *big.Int
		Fraction *big.Rat
	}
	const no = "multiple of"
	requireVerdicts(t, serve(t, httpapi.Config{}, routeEcho[numbers]), map[string]string{
		`{"Price":50000000}`: "", `{"Price":19.99}`: "", `{"Price":-1999e-2}`: "", `{"Price":0}`: "", `{"Price":0.30000000000000004}`: "",
		`{"Price":9.989999999999995}`: "", `{"Price":50000000.300000004}`: "",
		`{"Price":19.991}`: no, `{"Price":50000000.001}`: no, `{"Price":1e-8}`: no, `{"Price":1234567890123.456}`: no,
		`{"Even":9007199254740994}`: "", `{"Even":9007199254740993}`: no, `{"Even":1e18}`: "",
		`{"Share":0}`: "> 0", `{"Share":1}`: "< 1", `{"Share":0.5}`: "", `{"Size":2.0}`: "", `{"Size":3}`: "one of",
		`{"Quarters":1e300}`: "", `{"Quarters":0.5}`: "", `{"Quarters":0.1}`: no,
		`{"Count":-0.0}`: "", `{"Count":4294967295}`: "", `{"Count":-1}`: "body.Count", `{"Small":1e39}`: "doesn't fit the type float32",
		`{"Big":` + strings.Repeat("9", 10_000) + `}`: "", `{"Big":` + strings.Repeat("9", 10_001) + `}`: "too large",
		`{"Fraction":"1e999"}`: "", `{"Fraction":"0x1e1000"}`: "", `{"Fraction":"1e-1000"}`: "too large", `{"Fraction":"0x1p1_000"}`: "too large",
	})
}

func TestTheFormatRegexAgreesWithPackageRegexp(t *testing.T) {
	node := serve(t, httpapi.Config{}, routeEcho[struct {
		R string `format:"regex"`
	}])
	for _, text := range []string{
		`a+`, `(`, `\pL\p{Greek}+`, `\pL\p{Nonsense}`, `\pX`, `\p{`, `\p`, `\\p{Nonsense}`, `\Q\pX\E`, `\Q\pX\E\pX`, `[\P{^Lu}x]`, `(?i)a(?-i:b)`, `(?P<i>a)`, `a{1001}`, `\`,
	} {
		body, _ := json.Marshal(map[string]string{"R": text})
		_, err := regexp.Compile(text)
		require.Equal(t, err == nil, node.Request("POST", "/x", string(body)).Status == 200, text)
	}
}

func TestAddressesAndTimesAreReadAsPeopleTypeThem(t *testing.T) {
	type typed struct {
		Email  string               `json:",omitzero" format:"email" maxLength:"5"`
		Copies []*string            `json:",omitzero" format:"idn-email"`
		From   string               `json:",omitzero" format:"email" query:"from"`
		Since  *time.Time           `json:",omitzero" query:"since"`
		Due    map[string]time.Time `json:",omitzero"`
		Text   string               `json:",omitzero" format:"date-time"`
	}
	node := serve(t, httpapi.Config{}, routeEcho[typed])
	require.Equal(t, `200 {"Email":"a@b.c","Copies":["ü@b.c"],"From":"d@e.f"}`,
		node.Request("POST", "/x?from=d@e.f+", `{"Email":" a@b.c\n","Copies":["ü@b.c\u00a0"]}`).String())
	for _, text := range []string{
		"2030-01-02 10:00:00.5Z", "2030-01-02 11:00:00.5+01:00", "2030-01-02T11:30:00.5+0130", "2030-01-02 11:00:00.500+01", "2030-01-02T05:00:00.5-05",
	} {
		const want = `200 {"Since":"2030-01-02T10:00:00.5Z","Due":{"a":"2030-01-02T10:00:00.5Z"}}`
		require.Equal(t, want, node.Request("POST", "/x?since="+url.QueryEscape(text), `{"Due":{"a":"`+text+`"}}`).String())
		require.Equal(t, want, node.Request("POST", "/x?since="+strings.ReplaceAll(text, " ", "%20"), `{"Due":{"a":"`+text+`"}}`).String())
	}
	requireVerdicts(t, node, map[string]string{
		`{"Email":" "}`: "email", `{"Due":{"a":"2030-01-02 10:00:00"}}`: "expected a time", `{"Due":{"a":"2030-01-02 10:00:00 01:00"}}`: "expected a time",
		`{"Due":{"a":"2030-01-02 10:00:00+1"}}`: "expected a time", `{"Text":"2030-01-02 10:00:00Z"}`: "RFC 3339", `{"Text":"2030-01-02T10:00:00+01"}`: "RFC 3339",
	})
}

func TestACompressedBodyGets415(t *testing.T) {
	node := serve(t, httpapi.Config{}, routeEcho[Identity])
	gzipped := node.WithHeader("Content-Encoding", "gzip")
	for _, body := range []string{"\x1f\x8b\x08\x00", "x"} {
		got := gzipped.Request("POST", "/x", body)
		requireProblem(t, got, http.StatusUnsupportedMediaType, "without compression")
		require.Equal(t, "identity", got.Header.Get("Accept-Encoding"))
	}
	require.Equal(t, 200, gzipped.Request("POST", "/x", `{"User":"ada"}`).Status)
	requireProblem(t, gzipped.Request("POST", "/x", `{"User":1}`), 422, "expected string")
	requireProblem(t, node.WithHeader("Content-Encoding", "identity").Request("POST", "/x", "x"), 400, "malformed")
}

func TestANULInRequestTextReturns422OnlyIfRefuseNULIsSet(t *testing.T) {
	type texts struct {
		Text   string
		Quoted string `json:",string"`
		Map    map[string][]string
		Any    any
		Raw    json.RawMessage
		Bytes  []byte
		Query  []string `query:"q"`
		Header string   `header:"Note"`
		Path   string   `path:"tagged"`
	}
	declare := func(api *httpapi.API) { httpapi.Func(api, "POST /{tagged}/{untagged}", echo[texts]) }
	strict, lenient := serve(t, httpapi.Config{RefuseNUL: true}, declare), serve(t, httpapi.Config{}, declare)
	for _, c := range [][2]string{
		{"/a/b", `{"Text":"a\u0000"}`}, {"/a/b", `{"Text":"\\\u0000"}`}, {"/a/b", `{"Quoted":"\"\\u0000\""}`}, {"/a/b", `{"Map":{"\u0000":[]}}`},
		{"/a/b", `{"Map":{"a":["\u0000"]}}`}, {"/a/b", `{"Any":[{"\u0000":1}]}`}, {"/a/b", `{"Raw":{"a":"\u0000"}}`},
		{"/a/b?q=a&q=%00", ""}, {"/%00/b", ""}, {"/a/%00", ""},
	} {
		requireProblem(t, strict.Request("POST", c[0], c[1]), 422, "U+0000")
		require.Equal(t, 200, lenient.Request("POST", c[0], c[1]).Status)
	}
	requireProblem(t, strict.WithHeader("Note", "\x00").Request("POST", "/a/b", ""), 422, "header.Note")
	require.Equal(t, 200, strict.Request("POST", `/a/b?q=\u0000&unknown=%00`, `{"Text":"\\u0000\u0001","Bytes":"AAAA"}`).Status)
}

// The checker runs before the syntax is checked, and rewrites parts of the text. It must neither fail
// on malformed JSON nor repair it.
func FuzzSyntax(f *testing.F) {
	node := serve(f, httpapi.Config{RefuseNUL: true}, func(api *httpapi.API) {
		routeEcho[struct {
			alternatives
			Lines []line           `uniqueItems:"true"`
			Map   map[string]int64 `maxProperties:"2"`
			Price float64          `multipleOf:"0.01"`
			Email string           `format:"email"`
			Time  time.Time
			Any   any
		}](api)
	})
	const valid = `{"Pet":{"Kind":"cat"},"Contact":1,"Lines":[{"Count":2.0},{}],"Map":{"\n":1e1},"Price":1.5,"Email":"a@b ","Time":"2030-01-02 10:00:00+01","Any":[true]}`
	for i := range len(valid) {
		f.Add(valid[:i])
		f.Add(valid[:i] + valid[i+1:])
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, text := node.Request("POST", "/x", body), strings.TrimRight(strings.TrimPrefix(body, "\ufeff"), " \t\r\n")
		require.Less(t, got.Status, 500)
		require.Equal(t, text != "" && (!json.Valid([]byte(text)) || !utf8.ValidString(text)), got.Status == 400, got.Body)
	})
}

func TestValuesThatOnlyDecodingWouldRefuseHaveALocation(t *testing.T) {
	type item struct {
		ID    int64 `json:",string"`
		Count uint
		Due   time.Time
	}
	type order struct {
		Items []item `uniqueItems:"true"`
	}
	requireVerdicts(t, serve(t, httpapi.Config{}, routeEcho[order]), map[string]string{
		`{"Items":[{"ID":"7"},{"ID":"-7"},{"ID":"null"}]}`:     "",
		`{"Items":[{"ID":"7"},{"ID":"07"}]}`:                   "unique",
		`{"Items":[{},{"ID":"x"}]}`:                            "body.Items[1].ID: expected a number",
		`{"Items":[{"Count":-0}]}`:                             "body.Items[0].Count",
		`{"Items":[{"Due":"2030-01-31T12\u003a00\u003a00Z"}]}`: "",
	})
}
