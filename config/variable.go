package config

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// place is a key with the way to it from the root.
type place struct {
	path  string // such as "cluster.seeds"
	steps []step
	typ   reflect.Type
	field field // unless it is the name of a form
}

// settings returns all keys below a type, in their order, except those inside of lists and
// tables.
func (c catalog) settings(t reflect.Type) (all []place) {
	for _, b := range c.branches(t) {
		to := step{key: b.key, alone: b.alone || c.isSecret(t)}
		all = append(all, place{b.key, []step{to}, b.typ, b.field})
		for _, inner := range c.settings(b.typ) {
			inner.path, inner.steps = b.key+"."+inner.path, append([]step{to}, inner.steps...)
			all = append(all, inner)
		}
	}
	return all
}

const prefix = "TROUPE_"

var wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)

// variableOf returns the part of a variable's name that stands for a path.
func variableOf(path string) string {
	path = wordStart.ReplaceAllString(path, "$1${3}_$2$4")
	return strings.ToUpper(strings.ReplaceAll(path, ".", "_"))
}

// item is the part of a variable's name that stands for an item of a list.
var item = regexp.MustCompile(`^_(\d\d?)(?:_(.+))?$`)

// locate returns the setting among all that a variable is about; its name is without the prefix.
// The path of an item is that of its list.
func (c catalog) locate(all []place, name string) (place, bool) {
	for _, s := range all {
		rest, ok := strings.CutPrefix(name, variableOf(s.path))
		if ok && rest == "" {
			return s, true
		}
		index := item.FindStringSubmatch(rest)
		if !ok || index == nil || c.styleOf(s.typ) != array {
			continue
		}
		n, _ := strconv.Atoi(index[1])
		s.steps, s.typ = append(slices.Clone(s.steps), step{index: n}), c.elementOf(s.typ)
		if index[2] == "" {
			return s, true
		}
		if inner, found := c.locate(c.settings(s.typ), index[2]); found {
			inner.steps = append(s.steps, inner.steps...)
			return inner, true
		}
	}
	return place{}, false
}

func (c catalog) elementOf(t reflect.Type) reflect.Type {
	if all := c[t]; len(all) == 1 {
		return c.elementOf(all[0].written)
	}
	return t.Elem()
}

// foreign matches NAME=value of variables that only look like settings: those of the troupe command,
// and those by which Kubernetes and Docker tell a container about a service called troupe-cluster.
var foreign = regexp.MustCompile(`^TROUPE_((TOKEN|TOKEN_FILE|NODE|(\w*_)?SERVICE_(HOST|PORT(_\w*)?)|(\w*_)?PORT_\d+_(TCP|UDP|SCTP)\w*)=|(\w*_)?PORT=(tcp|udp|sctp)://)`)

// override puts what the environment says in place of what a file says.
func (d *decoder) override(root *value) {
	variables := os.Environ()
	slices.SortFunc(variables, func(a, b string) int { // a group comes before what is in it
		return strings.Compare(strings.TrimPrefix(a, "\uFEFF"), strings.TrimPrefix(b, "\uFEFF"))
	})
	for _, v := range variables {
		name, content, _ := strings.Cut(v, "=")
		name = setting.Trim(name)
		if !strings.HasPrefix(strings.ToUpper(name), prefix) || trimLine(content) == "" {
			continue
		}
		at, found := d.settingOf(name[len(prefix):])
		if !found || !strings.HasPrefix(name, prefix) {
			if !foreign.MatchString(v) {
				d.unknownVariable(name, strings.HasPrefix(v, name+"=") && strings.HasPrefix(name, prefix))
			}
			continue
		}
		if given := d.given(name, content, at); given.kind != text || given.text != "" {
			if other := root.excludedBy(at.steps); other != "" {
				d.warn(&value{source: name}, "overrides %s, which sets this in another way: unset one of the two variables", other)
			}
			root.put(at.steps, given)
		}
	}
}

// settingOf returns the setting that a variable is about; its name is without the prefix.
func (d *decoder) settingOf(name string) (place, bool) {
	preferred := slices.DeleteFunc(slices.Clone(d.all()), func(s place) bool { return s.field.yieldsVariable() })
	if at, found := d.forms.locate(preferred, name); found {
		return at, true
	}
	return d.forms.locate(d.all(), name)
}

// maxTypos is how many letters may be wrong in the name of a variable that is meant for us.
const maxTypos = 2

// unknownVariable reports a variable unless it is somebody else's: it begins with a section, or
// almost has the name of a setting. Nodes of release 0.2 ran with a variable that ends in _PORT, or
// whose spelling is further off, so such a variable is only a warning. exact says that the name begins
// with the prefix in upper case, and has no white space around it.
func (d *decoder) unknownVariable(name string, exact bool) {
	var names, sections []string
	for _, s := range d.all() {
		names = append(names, prefix+variableOf(s.path))
		if len(s.steps) == 1 {
			sections = append(sections, prefix+variableOf(s.path)+"_")
		}
	}
	inSection := func(name string) bool {
		return slices.ContainsFunc(sections, func(section string) bool { return strings.HasPrefix(name, section) })
	}
	near, ours := nearest(name, names), inSection(strings.ToUpper(name))
	typo := near != "" && distance(name, near) <= maxTypos
	section, port := strings.CutSuffix(name, "_PORT")
	report, what := d.warn, "ignored"
	if exact && !port && (typo || inSection(name)) {
		report, what = d.fail, "unknown setting"
	}
	at := (&value{source: name})
	switch {
	case port && slices.Contains(names, section+"_LISTEN"):
		report(at, "%s: the port is part of %s_LISTEN, as in 127.0.0.1:9000", what, section)
	case near != "" && (ours || typo || plain(name) == plain(near)):
		report(at, "%s: do you mean %s?", what, near)
	case ours:
		report(at, "%s", what)
	}
}

// given returns the value in a variable: a text, a list with commas, or else YAML.
func (d *decoder) given(name, content string, at place) *value {
	doc := document{source: name, secrets: &d.secrets}
	defer func() { d.errs = append(d.errs, doc.errs...) }()
	whole := &value{source: name, kind: text, text: content, written: content}
	item, isList := at.typ, d.forms.styleOf(at.typ) == array
	if isList {
		item = d.forms.elementOf(at.typ)
	}
	trimmed := setting.Trim(content)
	inYAML := strings.HasPrefix(trimmed, "- ") || strings.HasPrefix(trimmed, "{") || setting.Bracketed(trimmed)
	switch {
	case d.forms.isSecret(item) && !(isList && inYAML) && !secretSource.MatchString(trimmed):
		return whole
	case d.forms.styleOf(item) != scalar, isList && strings.HasPrefix(trimmed, "- "):
		if inner, quoted := setting.Unquote(trimmed); quoted {
			content = inner
		}
		return doc.parse([]byte(content))
	case !isText(item) || at.field.name == "" || !at.field.verbatim():
		trimmed, _ = setting.Unquote(trimmed) // docker run --env-file keeps quotes
		whole = &value{source: name}
		doc.expandInto(whole, trimmed, 0)
	case isList && !setting.Bracketed(trimmed):
		whole.kind = list
		for part := range strings.SplitSeq(content, ",") {
			whole.list = append(whole.list, whole.withText(setting.Trim(part)))
		}
	default:
		whole = whole.withText(trimLine(content))
	}
	return whole
}

// secretSource matches a variable that says where a secret is, as a file would.
var secretSource = regexp.MustCompile(`^\{\s*"?(file|variable)"?\s*:.*\}$`)
