package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strconv"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

var errInexactNumber = errors.New("does not fit into a float64")

// exactDigits is the number of decimal digits up to which a float64 holds every integer.
const exactDigits = 15

// exactFloat converts n to a float64. It fails if n is out of range, or is an integer that would be
// rounded.
func exactFloat(n json.Number) (float64, error) {
	f, err := n.Float64()
	if err != nil {
		return 0, fmt.Errorf("%.40s %w", n, errInexactNumber)
	}
	if whole, ok := new(big.Int).SetString(n.String(), 10); ok {
		// Package json writes a large float64 as its shortest digits, padded with zeros.
		if exact, _ := big.NewFloat(f).Int(nil); exact.Cmp(whole) != 0 && strconv.FormatFloat(f, 'f', -1, 64) != n.String() {
			return 0, fmt.Errorf("%s %w without loss", n, errInexactNumber)
		}
	}
	return f, nil
}

// checkJSONNumbers returns an error if the decoder would refuse a number in body, which is the
// encoding of a value of type typ. Otherwise an event could be stored but never replayed.
//
// Struct tags and MarshalJSON methods decide which numbers end up in a field of type any, so only
// decoding gives an exact answer. A quick scan spares most messages that cost.
func checkJSONNumbers(typ reflect.Type, body []byte) error {
	if !hasInexactNumber(body) {
		return nil
	}
	if err := readJSON(body, reflect.New(typ)); errors.Is(err, errInexactNumber) {
		return fmt.Errorf("%w, and a field of type any has no other numbers in JSON; send it as text, or give the field a type", err)
	}
	return nil
}

// hasInexactNumber reports whether body, which is valid JSON, contains a number that [exactFloat]
// refuses. It ignores signs, which make no difference to that.
func hasInexactNumber(body []byte) bool {
	end := 0 // index after the latest number
	for i, c := range jsonrules.OutsideStrings(body) {
		if i < end || c < '0' || c > '9' {
			continue
		}
		end = len(body) - len(bytes.TrimLeft(body[i:], "0123456789.eE+-"))
		if number := body[i:end]; len(number) > exactDigits || bytes.ContainsAny(number, "eE") {
			if _, err := exactFloat(json.Number(number)); err != nil {
				return true
			}
		}
	}
	return false
}
