package simtest

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/troupe-go/troupe/persistence/reminder"
)

// Limits on the nesting depth, the number of slice elements and the length of a value that is
// printed in a report.
const (
	describeDepth = 5
	describeItems = 12
	describeBytes = 400
)

// describe formats a value for a report. Unlike %+v, it prints no memory addresses, so the text is
// the same in every run. It also omits refs, because printing the reply ref of an ask registers a
// temporary name, which would change the run.
func describe(value any) (text string) {
	defer func() {
		if recover() != nil { // fmt recovers a method's panic, but not a nested one
			text = fmt.Sprintf("(a %T that panics when it is printed)", value)
		}
	}()
	var d description
	d.value(reflect.ValueOf(value), 0, true)
	return clip(d.String(), describeBytes)
}

// errorText returns the text of an error, even if its method panics.
func errorText(err error) (text string) {
	defer func() {
		if recover() != nil {
			text = describe(err)
		}
	}()
	return err.Error()
}

// printable returns a text as one line of UTF-8 without control characters.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// clip shortens a text to at most n characters, or to the ellipsis alone.
func clip(text string, n int) string {
	n = max(n, 1)
	if len(text) <= n {
		return text
	}
	if runes := []rune(text); len(runes) > n {
		return string(runes[:n-1]) + "…"
	}
	return text
}

type description struct{ strings.Builder }

// value writes v. If named is true, a struct is preceded by the name of its type.
func (d *description) value(v reflect.Value, depth int, named bool) {
	switch {
	case !v.IsValid():
		d.WriteString("nil")
		return
	case depth > describeDepth || d.Len() > describeBytes:
		d.WriteString("…")
		return
	case d.special(v, depth, named):
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		d.value(v.Elem(), depth+1, named || v.Kind() == reflect.Interface)
	case reflect.Struct:
		d.fields(v, depth, named)
	case reflect.Slice, reflect.Array:
		d.items(v, depth)
	case reflect.Map:
		d.pairs(v, depth)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		d.WriteString(v.Kind().String())
	case reflect.String:
		if s := v.String(); s == "" || strings.ContainsAny(s, "\n\t") {
			d.WriteString(strconv.Quote(s))
		} else {
			d.WriteString(s)
		}
	default:
		fmt.Fprint(d, v)
	}
}

// special writes v if its type needs special formatting, as refs, times, errors and Stringers do.
// It reports whether it wrote v.
func (d *description) special(v reflect.Value, depth int, named bool) bool {
	name, _, _ := strings.Cut(v.Type().String(), "[")
	if name == "actor.Ref" || name == "actor.PID" {
		d.WriteString("ref")
		return true
	}
	if !v.CanInterface() || v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer && v.IsNil() {
		return false
	}
	switch x := v.Interface().(type) {
	case time.Time:
		d.WriteString(x.UTC().Format("15:04:05.000"))
	case reminder.Delivery:
		x.ID = "" // an internal token that means nothing to the user
		d.fields(reflect.ValueOf(x), depth, named)
	case error:
		fmt.Fprint(d, x)
	case fmt.Stringer:
		if v.Kind() == reflect.Pointer {
			return false // it may be a ref, or take a lock
		}
		fmt.Fprint(d, x)
	default:
		return false
	}
	return true
}

func (d *description) fields(v reflect.Value, depth int, named bool) {
	if named {
		name, _, _ := strings.Cut(v.Type().Name(), "[")
		d.WriteString(name)
	}
	d.WriteByte('{')
	gap := ""
	for i := range v.NumField() {
		f := v.Field(i)
		if f.Type().Size() == 0 || f.IsZero() && !f.CanInt() && !f.CanUint() && f.Kind() != reflect.Bool {
			continue
		}
		d.WriteString(gap + v.Type().Field(i).Name + ":")
		d.value(f, depth+1, false)
		gap = " "
	}
	d.WriteByte('}')
}

func (d *description) items(v reflect.Value, depth int) {
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
		fmt.Fprintf(d, "(%d bytes)", v.Len())
		return
	}
	d.WriteByte('[')
	for i := range min(v.Len(), describeItems) {
		if i > 0 {
			d.WriteByte(' ')
		}
		d.value(v.Index(i), depth+1, false)
	}
	if v.Len() > describeItems {
		fmt.Fprintf(d, " and %d more", v.Len()-describeItems)
	}
	d.WriteByte(']')
}

func (d *description) pairs(v reflect.Value, depth int) {
	var all []string
	for key, value := range v.Seq2() {
		var pair description
		pair.value(key, depth+1, false)
		pair.WriteByte(':')
		pair.value(value, depth+1, false)
		all = append(all, pair.String())
	}
	slices.Sort(all)
	d.WriteString("{" + strings.Join(all, " ") + "}")
}
