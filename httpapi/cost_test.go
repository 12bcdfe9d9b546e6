package httpapi_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
)

type (
	// bulky takes much more memory than the {} from which it can be decoded.
	bulky struct {
		Name    string `default:"a rather long default, which is inserted into every object"`
		Count   int32
		Address netip.Addr
		Unused  [64]int64 `json:"-"`
	}
	bulkyWithoutDefault struct {
		Address netip.Addr
		Unused  [64]int64 `json:"-"`
	}
	branch struct {
		ID       int
		Branches []branch `uniqueItems:"true" minItems:"1"`
	}
	// formula has alternatives that differ only after their recursive part.
	formula struct{}
	sum     struct {
		Of   []formula
		Plus bool `required:"true"`
	}
	product struct {
		Of    []formula
		Times bool `required:"true"`
	}
	costly struct {
		Few       []bulky          `maxItems:"100"`
		FewNamed  map[string]bulky `maxProperties:"100"`
		Pair      [2]bulky
		Any       []bulky
		Plain     []bulkyWithoutDefault
		Distinct  []bulky             `uniqueItems:"true"`
		Members   []struct{ ID int }  `uniqueItems:"true"`
		Rows      [][]int             `uniqueItems:"true"`
		Whatever  []json.RawMessage   `uniqueItems:"true"`
		Labels    []map[string]string `maxProperties:"2"`
		Tree      branch
		Formula   formula
		Sizes     []string    `enum:"S,M,L"`
		Word      string      `pattern:"^(a+)+$"`
		Regexp    string      `format:"regex"`
		Regexps   []string    `format:"regex"`
		Email     string      `format:"email"`
		URI       string      `format:"uri"`
		Template  string      `format:"uri-template"`
		Prices    []float64   `multipleOf:"0.01"`
		Exact     json.Number `multipleOf:"7"`
		Integers  []int64
		Big       big.Int
		Fractions []big.Rat
		Times     []time.Time
		Free      any
		Tags      []string `query:"tag" uniqueItems:"true"`
	}
)

func (*formula) UnmarshalJSON([]byte) error { return nil }

func (formula) Schema(r huma.Registry) *huma.Schema {
	return &huma.Schema{OneOf: []*huma.Schema{r.Schema(reflect.TypeFor[sum](), true, ""), r.Schema(reflect.TypeFor[product](), true, "")}}
}

// filled returns a body of about size bytes. In form, … stands for repetitions of part, in which #
// stands for a running number.
func filled(form, part string, size int) string {
	var parts strings.Builder
	for i := 0; parts.Len() < size-len(form)-len(part)-20; i++ {
		parts.WriteString(strings.ReplaceAll(part, "#", fmt.Sprint(i)))
	}
	return strings.Replace(form, "…", parts.String(), 1)
}

var largeBodies = flag.Bool("large", false, "also check the cost of requests at ten times the default BodyMax")

// The test limits only memory, and logs the time. With the flag -large, a time that grows with the
// square of the size would exceed the timeout of go test.
func TestARequestCostsInProportionToItsSize(t *testing.T) {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector changes what is allocated")
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(200 << 20))
	nested := func(before, inner, after string, depth int) string {
		return strings.Repeat(before, depth) + inner + strings.Repeat(after, depth)
	}
	cases := []struct {
		name, form, part string
		status, factor   int // factor limits the allocated bytes, as a multiple of the body's size
	}{
		{"maxItems", `{"Few":[…{}]}`, `{},`, 422, 15},
		{"maxProperties", `{"FewNamed":{…"":{}}}`, `"#":{},`, 422, 15},
		{"an array", `{"Pair":[…{}]}`, `{},`, 422, 15},
		{"a later unknown field", `{"Any":[…{}],"x":1}`, `{},`, 422, 15},
		{"a later fraction", `{"Any":[…{"Count":1.5}]}`, `{},`, 422, 15},
		{"a later overflow", `{"Any":[…{"Count":3000000000}]}`, `{},`, 422, 15},
		{"a later error after defaults", `{"Any":[…{"Address":"x"}]}`, `{},`, 422, 50},
		{"a later syntax error", `{"Any":[…{}]`, `{},`, 400, 15},
		{"a later error of UnmarshalText", `{"Plain":[…{"Address":"x"}]}`, `{},`, 422, 15},
		{"equal objects", `{"Distinct":[…{}]}`, `{},`, 422, 15},
		{"distinct objects", `{"Members":[…{"ID":-1}]}`, `{"ID":#},`, 200, 30},
		{"distinct lists", `{"Rows":[…[]]}`, `[#],`, 200, 50},
		{"distinct values", `{"Whatever":[…{}]}`, `{"a":[#]},`, 200, 50},
		{"a list of maps", `{"Labels":[{…"":""}]}`, `"#":"",`, 422, 15},
		{"constraints at each level", `{"Tree":` + nested(`{"Branches":[`, `…{"ID":-1}`, `]}`, 15) + `}`, `{"ID":#},`, 200, 50},
		{"recursive alternatives", `{"Formula":` + nested(`{"Of":[`, `…{"Plus":true}`, `],"Times":true}`, 15) + `}`, `{"Plus":true},`, 200, 50},
		{"no matching alternative", `{"Formula":` + nested(`{"Of":[`, `…{}`, `]}`, 15) + `}`, `{},`, 422, 15},
		{"enum", `{"Sizes":[…"S"]}`, `"L",`, 200, 50},
		{"pattern", `{"Word":"…b"}`, `a`, 422, 15},
		{"a long regexp", `{"Regexp":"…"}`, `[[:`, 422, 15},
		{"repetitions in regexps", `{"Regexps":[…""]}`, `"a{1000}b{1000}",`, 200, 150},
		{"classes in regexps", `{"Regexps":[…""]}`, `"\\pL\\p{Lu}(?i)[B-𞥂]",`, 200, 150},
		{"comments in an address", `{"Email":"a …"}`, `(`, 422, 30},
		{"words in an address", `{"Email":"…<a@b>"}`, `=?utf-8?q?a?= `, 422, 50},
		{"a group of addresses", `{"Email":"g:…a@b;"}`, `a@b,`, 422, 50},
		{"a literal in an address", `{"Email":"a@[…]"}`, `1`, 422, 30},
		{"uri", `{"URI":"http://…"}`, `[`, 422, 30},
		{"uri-template", `{"Template":"…"}`, `{a}`, 200, 30},
		{"multipleOf", `{"Prices":[…1]}`, `1e300,`, 200, 30},
		{"multipleOf with many digits", `{"Exact":…e999999999999}`, `7`, 200, 30},
		{"exponents", `{"Integers":[…1]}`, `1e18,`, 200, 50},
		{"huge exponents", `{"Integers":[…1]}`, `1e999999999,`, 422, 15},
		{"a long integer", `{"Integers":[….0]}`, `1`, 422, 15},
		{"big.Int", `{"Big":…}`, `1`, 422, 15},
		{"big.Rat", `{"Fractions":[…"1"]}`, `"1e999999",`, 422, 15},
		{"times", `{"Times":[…"2030-01-01T00:00:00Z"]}`, `"2030-01-01 00:00:00+01",`, 200, 50},
		{"any", `{"Free":[…1]}`, `{},`, 200, 80},
		{"deep nesting", `{"Free":…`, `[`, 400, 15},
		{"unknown members", `{…"":1}`, `"#":1,`, 422, 15},
	}
	sizes := []int{256 << 10} // the default of BodyMax
	if *largeBodies {
		sizes = append(sizes, 10*sizes[0])
	}
	for _, size := range sizes {
		node := serve(t, httpapi.Config{BodyMax: size}, func(api *httpapi.API) {
			httpapi.Func(api, "POST /x", func(context.Context, costly) (bool, error) { return true, nil })
		})
		check := func(name, target, body string, status, factor int) {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, target, strings.NewReader(body))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			began := time.Now()
			node.Handler().ServeHTTP(w, r)
			took, length := time.Since(began), len(target)+len(body)
			runtime.ReadMemStats(&after)
			used := int(after.TotalAlloc-before.TotalAlloc) / length
			t.Logf("%s, %d KiB: %d times its size, %v", name, length>>10, used, took)
			require.Equal(t, status, w.Code, "%s: %s", name, w.Body)
			require.LessOrEqual(t, used, factor, name)
		}
		for _, c := range cases {
			check(c.name, "/x", filled(c.form, c.part, size), c.status, c.factor)
		}
		check("many parameters", filled("/x?…", "p#=1&", 60<<10), "", 200, 60)
		check("a long list in a query", filled("/x?…", "tag=#&", 60<<10), "", 200, 60)
	}
}
