package base_test

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"math/big"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// amount has data, but no field that encoding/json sees.
type amount struct{ cents int }

func TestMarshalRefusesAStructWhoseDataWouldBeMissing(t *testing.T) {
	type Twin struct{ A int }
	for title, c := range map[string]struct {
		value  any
		inType bool // whether the type already reveals the loss
	}{
		"the value":                  {amount{1}, true},
		"an item":                    {[]*amount{nil, {1}}, true},
		"an embedded struct":         {struct{ amount }{}, true},
		"a method that isn't called": {map[string]big.Int{"a": *big.NewInt(7)}, true},
		"a value in an interface":    {map[string]any{"a": []any{amount{1}}}, false},
		"an error":                   {struct{ Err error }{errors.New("declined")}, false},
		"fields with one name": {struct {
			Twin
			Other Twin `json:",embed"`
		}{}, true},
		"the option embed": {struct {
			ID     int
			Amount amount `json:",embed"`
		}{}, true},
		"a field beside an ignored lock": {&struct {
			sync.Mutex `json:"-"`
			cents      int
		}{}, true},
	} {
		_, err := jsonrules.Marshal(c.value)
		require.ErrorContains(t, err, "the JSON of a ", title)
		open, err := jsonrules.CheckType(reflect.TypeOf(c.value))
		require.Equal(t, []bool{c.inType, !c.inType}, []bool{err != nil, open}, title)
	}
}

func TestMarshalWritesValuesThatAreEmptyOnPurpose(t *testing.T) {
	type note struct {
		sync.Mutex
		Text  string `json:"-"`
		cache []byte
	}
	for want, value := range map[string]any{
		`null`:                        nil,
		`[{},{},{},{}]`:               []any{struct{}{}, map[string]int{}, &note{cache: []byte("x")}, &sync.RWMutex{}},
		`{"Total":7}`:                 struct{ Total big.Int }{*big.NewInt(7)},
		`[{},"0001-01-01T00:00:00Z"]`: []any{struct{}{}, time.Time{}},
		`{"Absent":null}`:             struct{ Absent *amount }{},
		`{}`: struct {
			Omitted amount `json:",omitzero"`
		}{},
	} {
		got, err := jsonrules.Marshal(value)
		require.NoError(t, err, want)
		require.Equal(t, want, string(got))
	}
}

func TestASearchEndsInAValueThatContainsItself(t *testing.T) {
	cycle := map[string]any{}
	cycle["list"] = []any{cycle, &cycle}
	search := jsonrules.Search{Visit: jsonrules.Blank}
	require.Nil(t, search.InValue(cycle))
	cycle["amount"] = amount{}
	require.Equal(t, reflect.TypeFor[amount](), search.InValue(cycle))
}

// In valid JSON, the scanner must find the tokens that package jsontext finds. In any text, it must end.
func FuzzJSONScanner(f *testing.F) {
	f.Fuzz(func(t *testing.T, data []byte) {
		valid := jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		whole := (&jsonrules.Scanner{Data: data}).Skip()
		if valid {
			require.Equal(t, bytes.TrimSpace(data), whole)
		}
		decoder := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		for s := (jsonrules.Scanner{Data: data}); s.Peek() != 0; {
			token := s.Token()
			require.NotEmpty(t, token)
			if !valid {
				continue
			}
			_, err := decoder.ReadToken()
			require.NoError(t, err)
			require.EqualValues(t, decoder.InputOffset(), s.Pos)
			var text string
			if token[0] == '"' && json.Unmarshal(token, &text) == nil {
				require.Equal(t, []rune(text), []rune(string(jsonrules.Unquote(token))))
			}
		}
	})
}
