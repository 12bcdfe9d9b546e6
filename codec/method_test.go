package codec

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheMethodsOfAllFormatsAreFoundByName(t *testing.T) {
	for _, f := range []format{wireFormat, msgpackFormat, marshalFormat, binaryFormat, textFormat, jsonFormat, jsonTextFormat} {
		for _, w := range append([]methodSpec{f.decode}, f.encode...) {
			m, _ := methodByName(w.by, w.name)
			require.Equal(t, w.name, m.Name)
		}
	}
}
