package codec

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

func TestTheMethodsOfAllFormatsAreFoundByName(t *testing.T) {
	for _, f := range []format{wireFormat, msgpackFormat, marshalFormat, binaryFormat, textFormat} {
		for _, w := range append([]methodSpec{f.decode}, f.encode...) {
			m, _ := methodByName(w.by, w.name)
			require.Equal(t, w.name, m.Name)
		}
	}
	for one := jsonrules.MarshalJSONTo; one <= jsonrules.UnmarshalText; one <<= 1 {
		name, declaredBy := one.Preferred()
		m, _ := methodByName(declaredBy, name)
		require.Equal(t, name, m.Name)
	}
}
