package fields_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

func TestAnOldJSONKeyIsWrittenBackWithoutEscapes(t *testing.T) {
	s := scopeOf[map[string]counter](t, codec.WithSerializer(codec.JSON{}))
	const want = `{"a":{"N":2,"Fax" :"1","Büro" :2}}`
	for writer, stored := range map[string]string{
		"release 0.4":  `{"a":{"N":1,"Fax":"1","Büro":2}}`,
		"release 0.5":  `{"a":{"N":1,"\u0046ax":"1","\u0042üro":2}}` + "\n",
		"this release": want + "\n",
		"an import":    `{ "a" : { "N" : 1, "Fax" : "1", "B\u00fcro"  : 2 } }`,
	} {
		var index fields.Index
		merged, _, err := index.Keep(s, "line", []byte(stored), []byte(`{"a":{"N":2}}`), 100)
		require.NoError(t, err, writer)
		require.Equal(t, want, string(merged), writer)
	}
}
