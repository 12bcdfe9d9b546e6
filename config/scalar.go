package config

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"
	"go.yaml.in/yaml/v3"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// signalName is the name of a signal in the configuration file, such as SIGUSR1.
type signalName string

func (n signalName) signal() (os.Signal, error) {
	if s, ok := signals["SIG"+strings.TrimPrefix(strings.ToUpper(string(n)), "SIG")]; ok {
		return s, nil
	}
	return nil, fmt.Errorf("%.100q: want one of %s", n, strings.Join(slices.Sorted(maps.Keys(signals)), ", "))
}

// scalar parses the string v as a value of type t, and stores it in to. An error quotes the string
// before expansion, so it doesn't reveal the values of variables.
func (d *decoder) scalar(to reflect.Value, t reflect.Type, v *value, path string) {
	if secretName.MatchString(path) {
		d.secrets.add(v.text, hiddenText)
	}
	s, err := d.clean(t, v)
	if err == nil {
		err = setScalar(to, t, s)
	}
	if err != nil {
		d.fail(v, "%s %.100q: %s", path, redactPatterns(v.written), err)
	}
}

// clean normalizes the string v for the field that is being decoded, for example by trimming white
// space. It returns an error for common mistakes, such as an unexpanded placeholder or typographic
// quotes.
func (d *decoder) clean(t reflect.Type, v *value) (string, error) {
	if d.field.verbatim() && isText(t) {
		return v.text, nil
	}
	s := setting.Trim(v.text)
	if v.expanded() {
		s, _ = setting.Unquote(s) // docker run --env-file keeps quotes
	}
	switch {
	case d.field.name == "config.secret.Variable": // secret.read reports mistakes in this field
	case placeholder.MatchString(v.written) && !strings.Contains(v.written, "${"):
		return "", errors.New("has a placeholder that nothing has replaced: write ${NAME} for an environment variable")
	case typographicQuotes.MatchString(s):
		return "", errors.New(`has typographic quotes, as in text from a word processor: replace them with "`)
	case strings.Contains(s, "-----BEGIN "):
		return "", errors.New("want the path of a file, not its content")
	case addresses[d.field.name]:
		return setting.Address(s), nil
	case d.field.name == "cluster.Config.AppVersion" && memberdata.ValidVersion(s) != nil && strings.IndexAny(s, "vV") == 0:
		return s[1:], nil
	}
	return s, nil
}

var typographicQuotes = regexp.MustCompile(`^[“”„‘’].*[“”‘’]$`)

// isText reports whether t is a string type, or parses text itself as an encoding.TextUnmarshaler.
// Log levels don't count, because this package parses them.
func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || t != reflect.TypeFor[zerolog.Level]() && reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// setScalar parses s as a value of type t, and stores the result in to.
func setScalar(to reflect.Value, t reflect.Type, s string) error {
	switch u := to.Addr().Interface().(type) {
	case *zerolog.Level:
		synonyms := map[string]string{"all": "trace", "warning": "warn", "off": "disabled", "none": "disabled"}
		if u.UnmarshalText([]byte(cmp.Or(synonyms[strings.ToLower(s)], s))) != nil {
			return errors.New("want one of trace, debug, info, warn, error, off")
		}
		return nil
	case encoding.TextUnmarshaler:
		return u.UnmarshalText([]byte(s))
	case *time.Duration:
		d, err := setting.ParseDuration(s)
		*u = d
		return err
	}
	if names := setting.EnumNames(t); names != nil {
		i := slices.Index(names, strings.ToLower(s))
		if i < 0 {
			return fmt.Errorf("want one of %s", strings.Join(names, ", "))
		}
		to.SetUint(uint64(i))
		return nil
	}
	if t == reflect.TypeFor[byteSize]() {
		n, err := setting.ParseSize(decimalOf(s))
		if thousands.MatchString(s) {
			err = errors.New("want a number of bytes without a point, or a size such as 4MiB")
		}
		if err != nil {
			return err
		}
		s = strconv.FormatInt(n, 10)
	}
	return parseBasic(to, s)
}

var (
	yamlNumber    = regexp.MustCompile(`^[-+]?[\d.][\w.+-]*$`)
	decimalDigits = regexp.MustCompile(`^[-+]?\d[\d_]*$`)
)

// decimalOf converts a YAML number, such as 0x10, 1e6 or 100_000, to plain decimal notation.
// Leading zeros don't indicate octal. Any other string is returned unchanged.
func decimalOf(s string) string {
	if decimalDigits.MatchString(s) {
		return strings.ReplaceAll(s, "_", "")
	}
	var number any
	if !yamlNumber.MatchString(s) || yaml.Unmarshal([]byte(s), &number) != nil {
		return s
	}
	switch n := number.(type) {
	case int, int64, uint64:
		return fmt.Sprint(n)
	case float64:
		if !thousands.MatchString(s) {
			return strconv.FormatFloat(n, 'f', -1, 64)
		}
	}
	return s
}

// thousands matches a number such as 100.000, which is 100 in YAML and 100,000 in many countries.
var thousands = regexp.MustCompile(`^[-+]?\d{1,3}\.000$`)

func parseBasic(to reflect.Value, s string) error {
	bits := 0
	if to.Kind() != reflect.String && to.Kind() != reflect.Bool {
		bits = to.Type().Bits()
	}
	var err error
	want := "want a whole number, such as 10000 or 10_000"
	switch {
	case to.Kind() == reflect.String:
		to.SetString(s)
	case to.Kind() == reflect.Bool:
		b, err := setting.ParseBool(s)
		to.SetBool(b)
		return err
	case to.CanFloat():
		var f float64
		f, err = strconv.ParseFloat(decimalOf(s), bits)
		if math.IsNaN(f) || math.IsInf(f, 0) {
			err = strconv.ErrSyntax
		}
		to.SetFloat(f)
		want = "want a number, such as 0.5"
	case to.CanUint():
		var n uint64
		n, err = strconv.ParseUint(decimalOf(s), 10, bits)
		to.SetUint(n)
		want = "want a whole number from 0 on"
	default:
		var n int64
		n, err = strconv.ParseInt(decimalOf(s), 10, bits)
		to.SetInt(n)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return setting.ErrRange
	case err != nil:
		return errors.New(want)
	}
	return nil
}
