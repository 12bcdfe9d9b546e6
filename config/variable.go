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

// keyPath identifies a configuration key by its full path from the root, and records the type of
// its value.
type keyPath struct {
	path  string // dotted configuration key, such as "cluster.seeds"
	steps []step
	typ   reflect.Type
	// field is the struct field that the configuration key sets. It is zero if the key instead
	// selects one of several alternative ways to write a value, such as an implementation of an
	// interface.
	field field
}

// settings returns all configuration keys below the type t, recursively and in the order of
// declaration. It doesn't descend into slices and maps, nor into a type that is among around, the
// types above t: a [Form] may let a type contain itself.
func (c catalog) settings(t reflect.Type, around ...reflect.Type) (all []keyPath) {
	if slices.Contains(around, t) {
		return nil
	}
	for _, b := range c.branches(t) {
		to := step{key: b.key, alone: b.alone || c.isSecret(t)}
		all = append(all, keyPath{b.key, []step{to}, b.typ, b.field})
		for _, inner := range c.settings(b.typ, append(around, t)...) {
			inner.path, inner.steps = b.key+"."+inner.path, append([]step{to}, inner.steps...)
			all = append(all, inner)
		}
	}
	return all
}

const prefix = "TROUPE_"

var wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)

// variableOf converts a configuration key to the name of its environment variable, without the
// prefix TROUPE_. For example, "cluster.appVersion" becomes "CLUSTER_APP_VERSION".
func variableOf(path string) string {
	path = wordStart.ReplaceAllString(path, "$1${3}_$2$4")
	return strings.ToUpper(strings.ReplaceAll(path, ".", "_"))
}

// item matches the end of a variable name that selects a list element, such as "_0" or "_0_FILE".
// It captures the index and the remainder.
var item = regexp.MustCompile(`^_(\d\d?)(?:_(.+))?$`)

// locate finds the configuration key in all that an environment variable sets, and reports whether
// there is one. name is the variable's name without the prefix TROUPE_. If the variable sets one
// element of a list, as CLUSTER_SEEDS_0 does, keyPath.path in the result names the whole list, and
// keyPath.steps includes the index.
func (c catalog) locate(all []keyPath, name string) (keyPath, bool) {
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
	return keyPath{}, false
}

func (c catalog) elementOf(t reflect.Type) reflect.Type {
	if all := c[t]; len(all) == 1 {
		return c.elementOf(all[0].written)
	}
	return t.Elem()
}

// foreign matches the NAME=value entries that begin with TROUPE_ but aren't settings: the variables
// of the troupe command, and those that Kubernetes and Docker generate for a service with a name
// such as troupe-cluster.
var foreign = regexp.MustCompile(`^TROUPE_((TOKEN|TOKEN_FILE|NODE|(\w*_)?SERVICE_(HOST|PORT(_\w*)?)|(\w*_)?PORT_\d+_(TCP|UDP|SCTP)\w*)=|(\w*_)?PORT=(tcp|udp|sctp)://)`)

// override merges the TROUPE_ environment variables into root, the values from the file. A variable
// replaces the file's value for its key.
func (d *decoder) override(root *value) {
	variables := os.Environ()
	slices.SortFunc(variables, func(a, b string) int { // so that TROUPE_A is applied before TROUPE_A_B
		return strings.Compare(setting.Trim(a), setting.Trim(b))
	})
	for _, v := range variables {
		name, content, _ := strings.Cut(v, "=")
		name = setting.Trim(name)
		if !strings.HasPrefix(strings.ToUpper(name), prefix) {
			continue
		}
		at, found := d.settingOf(name[len(prefix):])
		if !found || !strings.HasPrefix(name, prefix) {
			if trimLine(content) != "" && !foreign.MatchString(v) {
				d.unknownVariable(name, strings.HasPrefix(v, name+"=") && strings.HasPrefix(name, prefix))
			}
			continue
		}
		var given *value
		if trimLine(content) != "" {
			given = d.given(name, content, at)
		}
		if given == nil || given.kind == text && given.text == "" {
			d.emptyVariables = append(d.emptyVariables, emptyVariable{name, at.path})
			continue
		}
		if other := root.excludedBy(at.steps); other != "" {
			d.warn(&value{source: name}, "overrides %s, which sets this in another way: unset one of the two variables", other)
		}
		root.put(at.steps, given)
	}
}

// settingOf returns the key that an environment variable sets, and whether there is one. name is
// the variable's name without the prefix TROUPE_.
func (d *decoder) settingOf(name string) (keyPath, bool) {
	preferred := slices.DeleteFunc(slices.Clone(d.all()), func(s keyPath) bool { return s.field.yieldsVariable() })
	if at, found := d.forms.locate(preferred, name); found {
		return at, true
	}
	return d.forms.locate(d.all(), name)
}

// maxTypos is the largest edit distance at which an unknown variable or key counts as a misspelling
// of a known one.
const maxTypos = 2

// unknownVariable reports an environment variable that matches no setting, if it seems to be meant
// for Troupe: its name begins with the name of a section, or resembles the name of a setting.
//
// The report is an error, except in these cases, where it is a warning:
//
//   - exact is false: the name had surrounding white space, or didn't begin with TROUPE_ in upper
//     case.
//   - The name ends in _PORT, or only loosely resembles a setting. Running deployments may have such
//     variables, so an error would keep a node from starting after an upgrade.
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

// given parses content, the value of the environment variable called name. The parameter at is the
// setting that the variable sets; its type determines whether content is read as a plain string, a
// comma-separated list, or YAML.
func (d *decoder) given(name, content string, at keyPath) *value {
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

// secretSource matches a variable's value of the form {file: …} or {variable: …}, which gives the
// location of a secret instead of the secret itself.
var secretSource = regexp.MustCompile(`^\{\s*"?(file|variable)"?\s*:.*\}$`)
