package httpapi_test

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

var strictFormats = httpapi.Config{StrictFormats: true}

const someUUID = "0b7e41c2-93da-4f58-a6c1-5d2e8f70b9a4"

// reference is a UUID or a short name.
type reference string

func (reference) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, AnyOf: []*huma.Schema{{Format: "uuid"}, {MaxLength: new(5)}}}
}

func TestStrictFormatsRequireTheHyphensOfAUUID(t *testing.T) {
	type line struct {
		ID *string `format:"uuid"`
	}
	declare := routeAccept[struct {
		ID        string   `format:"uuid"`
		IDs       []string `format:"uuid"`
		Lines     map[string]line
		Reference reference
		Query     string `format:"uuid" query:"id"`
	}]
	strict, lenient := serve(t, strictFormats, declare), serve(t, httpapi.Config{}, declare)
	for text, status := range map[string]int{
		someUUID: 200, strings.ToUpper(someUUID): 200, strings.ReplaceAll(someUUID, "-", ""): 422, "{" + someUUID + "}": 422, "urn:uuid:" + someUUID: 422,
	} {
		for _, request := range [][2]string{{"", `{"ID":"@"}`}, {"", `{"IDs":["@"]}`}, {"", `{"Lines":{"a":{"ID":"@"}}}`}, {"", `{"Reference":"@"}`}, {"?id=@", ""}} {
			target, body := "/x"+strings.ReplaceAll(request[0], "@", text), strings.ReplaceAll(request[1], "@", text)
			require.Equal(t, status, strict.Request("POST", target, body).Status, target+body)
			require.Equal(t, 200, lenient.Request("POST", target, body).Status, target+body)
		}
	}
}

type addressedByUUID struct {
	actor.MessageOf[FundCommand]
	actor.Returns[int]
	ID string `path:"id" format:"uuid"`
}

func TestStrictFormatsRequireLowerCaseInAUUIDThatIsAnID(t *testing.T) {
	for strict, ofCapitals := range map[bool]int{true: 400, false: 200} {
		node := troupetest.Start(t, func(n *troupe.Node) error {
			troupe.MustSucceed(n.Register(troupe.Named[addressedByUUID]("test.UUID.v1"), troupe.Named[addressed[reference]]("test.Reference.v1")))
			all := troupe.Must(troupe.Sharded(n, "seat", func(*troupe.Entity) actor.Receiver[FundCommand] { return acknowledger{} }))
			return httpapi.Serve(n, httpapi.Config{StrictFormats: strict}, func(api *httpapi.API) {
				httpapi.Command[addressedByUUID](api, "PUT /uuid/{id}", all)
				httpapi.Command[addressed[reference]](api, "PUT /reference/{id}", all)
				httpapi.Command[addressedByUUID](api, "PUT /halls/{hall}/{id}", all)
			})
		})
		capitals := strings.ToUpper(someUUID)
		for path, status := range map[string]int{
			"/uuid/" + someUUID: 200, "/uuid/" + capitals: ofCapitals, "/reference/" + someUUID: 200, "/reference/" + capitals: ofCapitals,
			"/reference/ADA": 200, "/halls/A/" + capitals: 200,
		} {
			require.Equal(t, status, node.Request("PUT", path, "").Status, path)
		}
		require.Equal(t, strict, strings.Contains(node.Request("GET", "/openapi.json", "").Body, "lower case"))
	}
}

type (
	// homepage has an unknown format in one of its alternatives.
	homepage string
	linked   struct {
		Link string `json:"link,omitempty" format:"url"`
		Next *linked
	}
)

func (homepage) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AllOf: []*huma.Schema{{Not: &huma.Schema{Type: huma.TypeString, Format: "colour"}}}}
}

func TestStrictFormatsRefuseAFormatThatIsNotChecked(t *testing.T) {
	for mistake, declare := range map[string]func(*httpapi.API){
		`body.Rows.*[].link has the unknown format "url": use "uri"`: routeAccept[struct{ Rows map[string][]*linked }],
		`body.Page has the unknown format "colour": use a pattern`:   routeAccept[struct{ Page homepage }],
		`query.at[] has the unknown format "dateTime": use "date-time"`: routeAccept[struct {
			At []string `query:"at" format:"dateTime"`
		}],
		`header.Trace has the unknown format "uuid4": use "uuid"`: routeAccept[struct {
			Trace string `header:"Trace" format:"uuid4"`
		}],
		`body.Length has the format "duration", which accepts Go's 1h30m`: routeAccept[struct {
			Length string `format:"duration"`
		}],
		`body.Day has the format "date", which applies only to strings`: routeAccept[struct {
			Day int `format:"date"`
		}],
	} {
		_, err := httpapi.Describe(strictFormats, declare)()
		require.ErrorContains(t, err, mistake)
		_, err = httpapi.Describe(httpapi.Config{}, declare)()
		require.NoError(t, err)
	}
}

// warningsAtStart returns the warnings of a node that has only the routes of declare.
func warningsAtStart(t *testing.T, cfg httpapi.Config, declare func(*httpapi.API)) string {
	return warningsOf(t, func(n *troupe.Node) error { return httpapi.Serve(n, cfg, declare) }, func(*troupetest.Node) {})
}

func TestOpenAPIsFormatsAndThoseOfResponsesStayValid(t *testing.T) {
	declare := func(api *httpapi.API) {
		routeAccept[struct {
			I8       int8
			U32      uint32
			U64      uint64
			F32      float32
			F64      float64
			Bytes    []byte
			Time     time.Time
			Length   time.Duration
			Address  netip.Addr
			Contact  contact
			Any      any       `required:"true"`
			Since    time.Time `header:"Since"`
			Password string    `format:"password"`
			Binary   string    `format:"binary"`
			Byte     []byte    `format:"byte"`
			Long     string    `format:"int64"`
			Ignored  linked    `readOnly:"true"`
		}](api)
		httpapi.Func(api, "GET /x", echo[struct{}], httpapi.View(func(_ *http.Request, _ struct{}) (linked, error) { return linked{}, nil }))
	}
	require.Empty(t, warningsAtStart(t, strictFormats, declare))
	require.Empty(t, warningsAtStart(t, httpapi.Config{}, declare))
}

// untyped has constraints in schemas without a type.
type untyped struct{ json.RawMessage }

func (untyped) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{
		"any":   {Type: huma.TypeString, AnyOf: []*huma.Schema{{Format: "email"}, {Pattern: `^\d+$`}}},
		"one":   {Type: huma.TypeInteger, OneOf: []*huma.Schema{{Maximum: new(0.0)}, {Minimum: new(10.0)}}},
		"all":   {AllOf: []*huma.Schema{{MinLength: new(2)}, {Format: "regex"}, {ExclusiveMinimum: new(1.0)}}},
		"not":   {Type: huma.TypeString, Not: &huma.Schema{Pattern: "^root$"}},
		"enum":  {AnyOf: []*huma.Schema{{Enum: []any{1, "a"}}}},
		"list":  {Items: &huma.Schema{Format: "date"}},
		"table": {AdditionalProperties: &huma.Schema{Pattern: "^a"}},
	}}
}

func TestStrictFormatsApplyTheConstraintsOfSchemasWithoutAType(t *testing.T) {
	declare := routeAccept[struct{ V untyped }]
	strict, lenient := serve(t, strictFormats, declare), serve(t, httpapi.Config{}, declare)
	for member, statuses := range map[string][2]int{ // with and without the setting
		`"any":"a@b.c"`: {200, 200}, `"any":"12"`: {200, 200}, `"any":"x"`: {422, 200}, `"any":"a@b.c "`: {422, 200},
		`"one":-1`: {200, 422}, `"one":1e1`: {200, 422}, `"one":5`: {422, 422},
		`"all":"ab"`: {200, 200}, `"all":1.5`: {200, 200}, `"all":true`: {200, 200}, `"all":"a"`: {422, 200}, `"all":"(("`: {422, 200}, `"all":1`: {422, 200},
		`"not":"ada"`: {200, 422}, `"not":"root"`: {422, 422}, `"enum":1`: {200, 422}, `"enum":"a"`: {200, 200}, `"enum":2`: {422, 422},
		`"list":["2030-01-02",1]`: {200, 200}, `"list":["x"]`: {422, 200}, `"table":{"k":"a"}`: {200, 200}, `"table":{"k":"b"}`: {422, 200},
	} {
		body := `{"V":{` + member + `}}`
		require.Equal(t, statuses, [2]int{strict.Request("POST", "/x", body).Status, lenient.Request("POST", "/x", body).Status}, member)
	}
}

func TestWithoutStrictFormatsOneWarningListsWhatIsNotChecked(t *testing.T) {
	warnings := warningsAtStart(t, httpapi.Config{}, func(api *httpapi.API) {
		httpapi.Func(api, "POST /links", echo[linked])
		routeAccept[struct {
			Length    string `format:"duration"`
			Reference reference
		}](api)
	})
	require.Equal(t, 1, strings.Count(warnings, "\n"), warnings)
	for _, part := range []string{"httpapi.Config.StrictFormats", "POST /links: body.link has", "POST /x: body.Length has", "POST /x: body.Reference has"} {
		require.Contains(t, warnings, part)
	}
}

// formatted has a property for each format that the reference lists, which is named after it.
type formatted struct{ json.RawMessage }

// formatSamples holds the accepted and the refused texts of each format. They include each
// difference from JSON Schema that the reference states.
var formatSamples = map[string][2][]string{
	"date":           {{"2030-01-31"}, {"2030-02-30"}},
	"date-time":      {{"2030-01-31T12:00:00.5+01:00", "2030-01-31T1:00:00,5+24:00"}, {"2030-01-31t12:00:00z", "2016-12-31T23:59:60Z", "2030-01-31T12:00:00"}},
	"time":           {{"12:00:00Z", "12:00:00", "1:00:00,5+24:00"}, {"12:00:00z", "23:59:60Z"}},
	"date-time-http": {{"Thu, 31 Jan 2030 12:00:00 GMT"}, {"2030-01-31T12:00:00Z"}},
	"email":          {{"a@b.c", "ü@b.c", "a@b=c"}, {`"a b"@c.d`, "Ada <a@b.c>"}},
	"idn-email":      {{"ü@ü.c"}, {`"a b"@c.d`}},
	"hostname":       {{"a.b", "xn--x"}, {"a_b"}},
	"idn-hostname":   {{"xn--bcher-kva.example"}, {"bücher.example"}},
	"ipv4":           {{"192.168.0.1"}, {"::1"}},
	"ipv6":           {{"::1", "fe80::1%eth0"}, {"::ffff:192.168.0.1"}},
	"ip":             {{"192.168.0.1", "::ffff:192.168.0.1"}, {"a.b"}},
	"uri":            {{"https://a.b/c d", "https://a.b/<ü>"}, {"/c"}},
	"iri":            {{"https://a.b/c d"}, {"/c"}},
	"uri-reference":  {{"/c d", "/<ü>"}, {"%"}},
	"iri-reference":  {{"/c d"}, {"%"}},
	"uri-template":   {{"/a/{b}", "/a?{b", "/a/{}"}, {"/a/{b", "https://{host}/a"}},
	"uuid":           {{someUUID}, {"x"}},
	"regex":          {{`(?P<a>\pL)`}, {`(?=a)`, `(a)\1`}},
	"json-pointer":   {{"/a~0"}, {"a"}},

	"relative-json-pointer": {{"1/a"}, {"/a"}},
}

func (formatted) Schema(huma.Registry) *huma.Schema {
	schema := &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{}}
	for format := range formatSamples {
		schema.Properties[format] = &huma.Schema{Type: huma.TypeString, Format: format}
	}
	return schema
}

func TestFormatsAreCheckedAsTheReferenceDescribes(t *testing.T) {
	node := serve(t, strictFormats, routeAccept[struct{ V formatted }])
	for format, samples := range formatSamples {
		for i, status := range []int{200, 422} {
			for _, text := range samples[i] {
				body, _ := json.Marshal(map[string]any{"V": map[string]string{format: text}})
				assert.Equal(t, status, node.Request("POST", "/x", string(body)).Status, "%s", body)
			}
		}
	}
}
