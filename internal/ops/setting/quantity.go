package setting

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// ErrRange reports a value that doesn't fit into its type.
var ErrRange = errors.New("is out of range")

const decimal = `(\d+(?:_\d+)*(?:\.\d*)?|\.\d+)`

var (
	durationTerm = regexp.MustCompile(`^` + decimal + `\s*([a-zA-Zµμ]+)\s*`)
	isoDuration  = regexp.MustCompile(`^P(\d+[WD])?(?:T((?:\d+(?:\.\d+)?[HMS])+))?$`)
	// sizeText captures the sign, the number and the unit's prefix of a size in lower case.
	sizeText = regexp.MustCompile(`^([-+]?)` + decimal + `\s*(|[kmgt]i?|kibi|mebi|gibi|tebi|kilo|mega|giga|tera)b?(?:byte)?(?:bytes)?$`)

	errDuration = errors.New("want a time with its unit, such as 500ms, 10s or 2h")
	errSize     = errors.New("want a size with its unit, such as 512KiB or 4MiB")
)

// ParseDuration parses a duration in the notation of Go, Akka or ISO 8601: 1h30m, 5 seconds, 1.5d,
// PT10S. A day is 24 hours. Every value except zero needs a unit.
func ParseDuration(s string) (time.Duration, error) {
	s = Trim(s)
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	s, negative := strings.CutPrefix(s, "-")
	if iso := isoDuration.FindStringSubmatch(s); iso != nil {
		s = strings.ToLower(iso[1] + iso[2])
	}
	sum := new(big.Rat)
	for {
		term := durationTerm.FindStringSubmatch(s)
		if term == nil || durationUnit(term[2]) == 0 {
			return 0, errDuration
		}
		if term[2] == "M" {
			return 0, errors.New("M can mean minutes or months: write m for minutes, or d for days")
		}
		sum.Add(sum, scale(term[1], int64(durationUnit(term[2]))))
		s = s[len(term[0]):]
		if s == "" {
			n, err := signed(new(big.Int).Quo(sum.Num(), sum.Denom()), negative)
			return time.Duration(n), err
		}
	}
}

// durationUnit returns the length of the named unit of time, or 0 if the name is unknown.
func durationUnit(name string) time.Duration {
	switch strings.ToLower(name) {
	case "ns", "nano", "nanos", "nanosecond", "nanoseconds":
		return time.Nanosecond
	case "us", "µs", "μs", "micro", "micros", "microsecond", "microseconds":
		return time.Microsecond
	case "ms", "msec", "milli", "millis", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return 24 * time.Hour
	case "w", "week", "weeks":
		return 7 * 24 * time.Hour
	}
	return 0
}

// ParseSize parses a number of bytes: 4096, 64Mi, 64 MiB, 1.5GiB. It refuses M and MB, which are
// powers of 1000 in some tools and powers of 1024 in others.
func ParseSize(s string) (int64, error) {
	parts := sizeText.FindStringSubmatch(strings.ToLower(Trim(s)))
	if parts == nil {
		return 0, errSize
	}
	sign, number, prefix := parts[1], parts[2], parts[3]
	unit := "B"
	if prefix != "" {
		unit = strings.ToUpper(prefix[:1]) + "iB"
	}
	_, fraction, _ := strings.Cut(number, ".")
	switch {
	case prefix == "" && strings.Trim(fraction, "0") != "": // a fraction of a byte
		return 0, errSize
	case prefix != "" && !strings.HasSuffix(prefix, "i"):
		return 0, fmt.Errorf("the unit can mean powers of 1000 or of 1024: write %s%s, or a number of bytes", number, unit)
	}
	// Unlike ParseBytes, ParseBigBytes doesn't round a fraction to a float64.
	n, err := humanize.ParseBigBytes(strings.ReplaceAll(number, "_", "") + unit)
	if err != nil {
		return 0, errSize
	}
	return signed(n, sign == "-")
}

// scale returns the exact product of number and unit. number must match the regular expression in
// the constant decimal.
func scale(number string, unit int64) *big.Rat {
	whole, fraction, _ := strings.Cut(strings.ReplaceAll(number, "_", ""), ".")
	n, _ := new(big.Int).SetString(whole+fraction, 10)
	divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil)
	return new(big.Rat).SetFrac(n.Mul(n, big.NewInt(unit)), divisor)
}

// signed returns n or its negation, or [ErrRange] if that doesn't fit into an int64.
func signed(n *big.Int, negative bool) (int64, error) {
	if negative {
		n.Neg(n)
	}
	if !n.IsInt64() {
		return 0, ErrRange
	}
	return n.Int64(), nil
}

// DurationFlag is a [flag.Value] for a duration in any notation that [ParseDuration] accepts.
type DurationFlag time.Duration

// Set implements [flag.Value].
func (f *DurationFlag) Set(s string) error {
	d, err := ParseDuration(s)
	*f = DurationFlag(d)
	return err
}

// Get implements [flag.Getter].
func (f *DurationFlag) Get() any { return time.Duration(*f) }

// String implements [flag.Value].
func (f *DurationFlag) String() string { return time.Duration(*f).String() }
