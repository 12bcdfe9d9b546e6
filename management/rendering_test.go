package management_test

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"math"
	"math/big"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/management"
)

type (
	masked        string
	maskedPointer struct{ Text string }
	alwaysZero    struct{ Text string }
	panicking     struct{ Text string }
	failing       struct{ Text string }
	credentials   struct{ User, Password, Twice string }
	contact       struct{ Mail, Twice string }
	ring          struct {
		Name        string
		Left, Right *ring
	}
)

func (masked) MarshalText() ([]byte, error)         { return []byte("***"), nil }
func (*maskedPointer) MarshalJSON() ([]byte, error) { return []byte(`"***"`), nil }
func (alwaysZero) IsZero() bool                     { return true }
func (panicking) MarshalJSON() ([]byte, error)      { panic("no ink") }
func (failing) MarshalJSON() ([]byte, error)        { return nil, errors.New("no paper") }

// hiding uses every way to keep a value out of JSON.
type hiding struct {
	credentials
	*contact
	Password *struct{} `json:"Password,omitempty"`
	Tagged   string    `json:"-"`
	Masked   masked
	Pointer  *maskedPointer
	Zero     alwaysZero `json:",omitzero"`
	Any      any
	private  string
}

func TestRenderingAgreesWithEncodingJSON(t *testing.T) {
	seven := 7
	for _, v := range []any{
		nil, 1.5, uint64(math.MaxUint64), "<a>\x1b\xff", []byte("ink"), [2]byte{1, 2}, []int(nil), []int{}, map[int]bool{2: true, 10: false},
		map[netip.Addr]*int{netip.MustParseAddr("::1"): &seven, {}: nil}, time.Unix(0, 0).UTC(), big.NewInt(5), json.RawMessage(`{"a": 1}`), json.Number("12"),
		hiding{}, hiding{credentials{"ada", "secret", "secret"}, &contact{"a@b", "secret"}, nil, "secret", "secret", &maskedPointer{"secret"},
			alwaysZero{"secret"}, masked("secret"), "secret"},
		struct {
			A int  `json:"a,string"`
			B *int `json:",string"`
			//lint:ignore SA5008 encoding/json names such a field "-"
			C string    `json:"-,"`
			D []int     `json:",omitempty"`
			E time.Time `json:",omitzero"`
			F string    `json:",string"`
		}{A: 1, F: "x"},
	} {
		want, err := json.Marshal(v)
		require.NoError(t, err)
		got, _ := management.Render(v, 1<<20)
		require.Equal(t, string(want), string(got))
	}
}

func TestRenderingShowsWhatJSONCanHoldOfAValue(t *testing.T) {
	loop, list, self := &ring{Name: "a"}, make([]any, 1), new(any)
	loop.Left, list[0], *self = loop, list, self
	for _, c := range []struct {
		value      any
		want, note string
	}{
		{loop, `{"Name":"a","Left":"(cycle)","Right":null}`, "(cycle)"},
		{list, `["(cycle)"]`, "(cycle)"},
		{self, `"(cycle)"`, "(cycle)"},
		{[]any{1, make(chan int), func() {}, 1i}, `[1,"(chan int)","(func())","(complex128)"]`, "(chan int)"},
		{[]float64{math.NaN(), math.Inf(-1), 2}, `["NaN","-Inf",2]`, ""},
		{map[credentials]int{{User: "ada"}: 1}, `{"{\"User\":\"ada\",\"Password\":\"\",\"Twice\":\"\"}":1}`, ""},
		{map[any]maskedPointer{masked("secret"): {"secret"}, nil: {}}, `{"***":"***","null":"***"}`, ""},
		{[]any{panicking{"secret"}, 2}, `["(management_test.panicking: panic: no ink)",2]`, "no ink"},
		{struct{ items, sum int }{1, 2}, `{}`, "(items, sum): export them"},
	} {
		got, notes := management.Render(c.value, 1<<20)
		require.Equal(t, c.want, string(got))
		require.Contains(t, strings.Join(notes, "\n"), c.note)
	}
	got, _ := management.Render(failing{"secret"}, 1<<20)
	require.Contains(t, string(got), "no paper")
	require.NotContains(t, string(got), "secret")
}

func TestRenderingIsBounded(t *testing.T) {
	var doubling, deep *ring
	for range 60 {
		doubling = &ring{Left: doubling, Right: doubling}
	}
	for range 100_000 {
		deep = &ring{Left: deep}
	}
	many := map[int]string{}
	for i := range 100_000 {
		many[i] = "pen"
	}
	for i, v := range []any{doubling, deep, many, make([]struct{}, 1<<30), strings.Repeat("<", 1<<20), make([]byte, 1<<20), big.NewInt(0).Lsh(big.NewInt(1), 100_000)} {
		got, notes := management.Render(v, 10_000)
		require.True(t, json.Valid(got), i)
		require.Less(t, len(got), 15_000, i)
		require.NotEmpty(t, notes, i)
	}
}

type (
	// These card numbers hide themselves with the methods that encoding/json calls since Go 1.27.
	streamedCard struct{ Number string }
	appendedCard struct{ Number string }
	// keyCard is written in full as a value, but encoding/json calls only AppendText for a key.
	keyCard int
	// inspectedCard is hidden by Inspect, and undecidedWallet leaves it to the encoder.
	inspectedCard   struct{ Number string }
	undecidedWallet struct{ Card inspectedCard }
	// optionalCard passes the contents of an unexported field to the encoder.
	optionalCard struct{ card inspectedCard }
)

func (*streamedCard) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String("***"))
}
func (appendedCard) AppendText(b []byte) ([]byte, error)      { return append(b, "***"...), nil }
func (keyCard) AppendText(b []byte) ([]byte, error)           { return append(b, "***"...), nil }
func (keyCard) MarshalJSON() ([]byte, error)                  { return []byte(`"4711"`), nil }
func (inspectedCard) Inspect() any                            { return "***" }
func (undecidedWallet) MarshalJSONTo(*jsontext.Encoder) error { return errors.ErrUnsupported }

func (o optionalCard) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, o.card)
}

func (o *optionalCard) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &o.card)
}

func TestRenderingHidesWhatTheRulesOfGo127Hide(t *testing.T) {
	type payment struct{ Number, Bank string }
	for want, v := range map[string]any{
		`["***","***","***"]`: []any{streamedCard{"4711"}, &streamedCard{"4711"}, appendedCard{"4711"}},
		`["***"]`:             []optionalCard{{inspectedCard{"4711"}}},
		`{"***":true}`:        map[keyCard]bool{4711: true},
		`[{"Card":"***"}]`:    []undecidedWallet{{inspectedCard{"4711"}}},
		`{"Number":"***","Bank":"north"}`: struct {
			Number  string
			Payment payment `json:",embed"`
		}{"***", payment{"4711", "north"}},
		`{"A":"***","B":"***"}`: struct {
			A streamedCard  `json:",embed"`
			B inspectedCard `json:",embed"`
		}{streamedCard{"4711"}, inspectedCard{"4711"}},
	} {
		got, _ := management.Render(v, 1000)
		require.Equal(t, want, string(got))
	}
}
