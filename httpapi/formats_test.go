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

	"github.com/troupe-go/troupe/httpapi"
)

const someUUID = "0b7e41c2-93da-4f58-a6c1-5d2e8f70b9a4"

// reference is a UUID or a short name.
type reference string

func (reference) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, AnyOf: []*huma.Schema{{Format: "uuid"}, {MaxLength: new(5)}}}
}

func TestOnlyAUUIDInAPathMustHaveItsHyphens(t *testing.T) {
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
	node := serve(t, httpapi.Config{}, func(api *httpapi.API) {
		declare(api)
		httpapi.Func(api, "POST /x/{id}", echo[struct {
			ID string `format:"uuid" path:"id"`
		}])
	})
	for text, status := range map[string]int{
		someUUID: 200, strings.ToUpper(someUUID): 200, strings.ReplaceAll(someUUID, "-", ""): 422, "{" + someUUID + "}": 422, "urn:uuid:" + someUUID: 422,
	} {
		require.Equal(t, status, node.Request("POST", "/x/"+text, "").Status, text)
		for _, request := range [][2]string{{"", `{"ID":"@"}`}, {"", `{"IDs":["@"]}`}, {"", `{"Lines":{"a":{"ID":"@"}}}`}, {"", `{"Reference":"@"}`}, {"?id=@", ""}} {
			target, body := "/x"+strings.ReplaceAll(request[0], "@", text), strings.ReplaceAll(request[1], "@", text)
			require.Equal(t, 200, node.Request("POST", target, body).Status, target+body)
			require.Equal(t, 422, node.Request("POST", strings.Replace(target, text, "no-uuid", 1), strings.Replace(body, text, "no-uuid", 1)).Status)
		}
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

func TestAFormatThatIsNotCheckedIsRefused(t *testing.T) {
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
		_, err := httpapi.Describe(httpapi.Config{}, declare)()
		require.ErrorContains(t, err, mistake)
	}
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
	_, err := httpapi.Describe(httpapi.Config{}, declare)()
	require.NoError(t, err)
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

func TestTheConstraintsOfSchemasWithoutATypeApply(t *testing.T) {
	node := serve(t, httpapi.Config{}, routeAccept[struct{ V untyped }])
	for member, status := range map[string]int{
		`"any":"a@b.c"`: 200, `"any":"12"`: 200, `"any":"x"`: 422, `"any":"a@b.c "`: 422,
		`"one":-1`: 200, `"one":1e1`: 200, `"one":5`: 422,
		`"all":"ab"`: 200, `"all":1.5`: 200, `"all":true`: 200, `"all":"a"`: 422, `"all":"(("`: 422, `"all":1`: 422,
		`"not":"ada"`: 200, `"not":"root"`: 422, `"enum":1`: 200, `"enum":"a"`: 200, `"enum":2`: 422,
		`"list":["2030-01-02",1]`: 200, `"list":["x"]`: 422, `"table":{"k":"a"}`: 200, `"table":{"k":"b"}`: 422,
	} {
		require.Equal(t, status, node.Request("POST", "/x", `{"V":{`+member+`}}`).Status, member)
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
	"uri-template":   {{"/a/{b}", "/a/{b c}"}, {"/a/{b", "/a?{b", "/a/{}", "https://{host}/a"}},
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
	node := serve(t, httpapi.Config{}, routeAccept[struct{ V formatted }])
	for format, samples := range formatSamples {
		for i, status := range []int{200, 422} {
			for _, text := range samples[i] {
				body, _ := json.Marshal(map[string]any{"V": map[string]string{format: text}})
				assert.Equal(t, status, node.Request("POST", "/x", string(body)).Status, "%s", body)
			}
		}
	}
}
