package config

import (
	"flag"
	"go/constant"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

var update = flag.Bool("update", false, "write the files that are made from the code")

// maxLine is the width of comments.
const maxLine = 100

// reference writes all keys with their comments and defaults.
type reference struct {
	sources
	defaults map[string]constant.Value // by field
	out      strings.Builder
}

func newReference(t *testing.T, s sources) *reference {
	t.Helper()
	return &reference{sources: s, defaults: defaultsOf(t, s)}
}

// line writes a line. off is the column of the # that comments it out, or -1 for an active line.
func (r *reference) line(indent, off int, text string) {
	s := strings.Repeat(" ", indent) + text
	if off >= 0 {
		s = s[:off] + "#" + s[off:]
	}
	r.out.WriteString(strings.TrimRight(s, " ") + "\n")
}

func (r *reference) comment(indent, off int, text string) {
	line := "#"
	for word := range strings.FieldsSeq(text) {
		if indent+len(line)+len(word) >= maxLine {
			r.line(indent, off, line)
			line = "#"
		}
		line += " " + word
	}
	if line != "#" {
		r.line(indent, off, line)
	}
}

// write writes the keys below a type.
func (r *reference) write(t reflect.Type, indent, off int) {
	last := ""
	for _, b := range forms.branches(t) {
		if indent == 0 {
			r.out.WriteString("\n")
		}
		if about := r.about(t, b); about != last { // fields that share a comment are beside each other
			r.comment(indent, off, about)
			last = about
		}
		off := off
		if off < 0 && (forms[b.typ] != nil || b.alone) { // an optional section is commented out
			off = indent
		}
		value := r.value(b)
		if conditional[b.field.name] != "" {
			value = ""
		}
		r.line(indent, off, b.key+": "+value)
		switch how := forms.styleOf(b.typ); how {
		case array, table:
			if b.field.name == entityTypesField { // its keys are those of the section above
				continue
			}
			r.element(b.typ, how, indent+2, max(off, indent))
		case choice:
			r.comment(indent+2, off, "One of the following.")
			r.write(b.typ, indent+2, off)
		default:
			r.write(b.typ, indent+2, off)
		}
	}
}

// element writes an example item of a list or a table.
func (r *reference) element(t reflect.Type, how style, indent, off int) {
	t = forms.elementOf(t)
	if forms.styleOf(t) == object {
		r.line(indent, off, map[style]string{array: "-", table: "NAME:"}[how])
		r.write(t, indent+2, off)
	}
}

// about returns the comment of a key.
func (r *reference) about(t reflect.Type, b branch) string {
	if !b.alone {
		return r.plain(b)
	}
	for _, f := range forms[t] {
		if f.name == b.key && f.about != "" {
			return b.key + ": " + f.about + "."
		}
	}
	text := strings.Join(strings.Fields(r.comments[nameOf(b.typ)]), " ")
	text = links.ReplaceAllString(aboutCode.ReplaceAllString(text, ""), "$1")
	_, text, _ = strings.Cut(text, " ")
	return b.key + " " + text
}

var (
	// aboutCode matches sentences that apply only to Go code, not to a file.
	aboutCode  = regexp.MustCompile(` (The zero value is ready to use|Set it to a Config of|This package sets|See \[Or\]) ?[^.]*\.`)
	links      = regexp.MustCompile(`\[\*?([\w./]+)\]`)
	identifier = regexp.MustCompile(`[\w.\[]*\b[A-Z]\w+`)
)

// plain returns the comment of a field, with the names of sibling fields and of the value's forms as
// they are spelled in a file.
func (r *reference) plain(b branch) string {
	owner := b.field.name[:strings.LastIndex(b.field.name, ".")+1]
	text := aboutCode.ReplaceAllString(strings.Join(strings.Fields(r.comments[b.field.name]), " "), "")
	var out strings.Builder
	end := 0
	for _, at := range identifier.FindAllStringIndex(text, -1) {
		word := text[at[0]:at[1]]
		_, beside := r.comments[owner+word]
		begins := at[0] == 0 || strings.HasSuffix(text[:at[0]], ". ") || strings.HasSuffix(text[:at[0]], ": ")
		ordinary := strings.ToLower(word[1:]) == word[1:] && begins && at[0] > 0 || strings.ToUpper(word) == word && at[0] > 0
		out.WriteString(text[end:at[0]])
		if beside && !ordinary {
			word = setting.Key(word)
		}
		out.WriteString(word)
		end = at[1]
	}
	return links.ReplaceAllStringFunc(out.String()+text[end:], func(link string) string {
		name := strings.Trim(link, "[*]")
		for _, f := range forms[b.typ] {
			if key := setting.Key(name[strings.LastIndex(name, ".")+1:]); len(forms[b.typ]) > 1 && f.name == key {
				return key
			}
		}
		return name
	})
}

// value returns the usual default of a key as it is written in a file, or "" if there is none.
func (r *reference) value(b branch) string {
	if b.typ.Kind() == reflect.Bool {
		return "false"
	}
	if names := setting.EnumNames(b.typ); names != nil {
		return names[0]
	}
	if forms.styleOf(b.typ) != scalar {
		return ""
	}
	if v := r.defaults[b.field.name]; v != nil {
		return written(b.typ, v)
	}
	return ""
}

func written(t reflect.Type, v constant.Value) string {
	n, whole := constant.Int64Val(constant.ToInt(v))
	switch {
	case v.Kind() == constant.String:
		return constant.StringVal(v)
	case whole && t == reflect.TypeFor[time.Duration]():
		return shortTime(time.Duration(n))
	case whole && t == reflect.TypeFor[byteSize]():
		unit := 0
		for n != 0 && n%1024 == 0 {
			n, unit = n/1024, unit+1
		}
		return strconv.FormatInt(n, 10) + []string{"B", "KiB", "MiB", "GiB", "TiB"}[unit]
	case whole:
		return strconv.FormatInt(n, 10)
	}
	return v.String()
}

func shortTime(d time.Duration) string {
	s := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(s, zero) {
			s = s[:len(s)-2]
		}
	}
	return s
}

func TestTheReferenceIsUpToDate(t *testing.T) {
	r := newReference(t, read(t))
	r.comment(0, -1, "All settings with their defaults. A key without a value has no default, or one that applies only while the key is unset. "+
		"What is switched off by a # isn't there unless you want it. Copy only what you change.")
	r.comment(0, -1, "Made from the code by go test ./config -update.")
	r.write(reflect.TypeFor[Config](), 0, -1)
	same(t, "reference.yaml", r.out.String())

	for _, s := range forms.settings(reflect.TypeFor[Config]()) {
		r.checkComment(t, s.field)
		standard := r.defaults[s.field.name]
		if standard == nil {
			continue
		}
		n, whole := constant.Int64Val(constant.ToInt(standard))
		require.False(t, whole && s.typ.Kind() == reflect.Int && n >= 1024 && n%1024 == 0 && s.field.name != "actor.Config.TurnMax",
			"%s seems to count bytes: add it to sizes", s.field.name)
	}
}

// switchedOff matches a commented-out setting in the reference, as opposed to prose.
var switchedOff = regexp.MustCompile(`(?m)^( *)#(\S|  )`)

func TestTheLinesThatAreSwitchedOffAreValidYAML(t *testing.T) {
	content, err := os.ReadFile("reference.yaml")
	require.NoError(t, err)
	require.NoError(t, yaml.Unmarshal(switchedOff.ReplaceAll(content, []byte("$1$2")), new(any)))
}

// same compares a file with its expected content, or updates the file.
func same(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
		return
	}
	got, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, want, string(got), "if this is meant: go test ./config -update")
}
