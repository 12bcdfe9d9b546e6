package config

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const page = "../docs/operate/configuration.md"

// wrongFile is the file on the page about mistakes.
const wrongFile = `cluster:
  seds: [10.0.0.1:2551]
  heartbeat:
    every: 5
    threshold: -3
management:
  token: aV3ryL0ngSecret!
`

// insert replaces the text between the markers of a part of a page.
func insert(text, part, content string) string {
	begin, end := "<!-- "+part+" -->\n", "<!-- /"+part+" -->"
	before, rest, _ := strings.Cut(text, begin)
	_, after, _ := strings.Cut(rest, end)
	return before + begin + content + end + after
}

func TestThePageIsUpToDate(t *testing.T) {
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	name := write(t, "shop.yaml", wrongFile)
	wrong := strings.ReplaceAll(Load(name, new(Config)).Error(), name, "shop.yaml")
	want := insert(string(text), "mistakes", "\n    "+strings.ReplaceAll(wrongFile+"\n"+wrong, "\n", "\n    ")+"\n\n")
	r := newReference(t, read(t))
	same(t, page, insert(strings.ReplaceAll(want, "\n    \n", "\n\n"), "settings", r.tables()))
}

// leadIn matches the start of a comment that repeats the key, which the table already shows.
var leadIn = regexp.MustCompile(`^\w+ (is|are) `)

// tables lists all settings, in a table for each section.
func (r *reference) tables() string {
	var out strings.Builder
	seen := map[reflect.Type]string{}
	for _, section := range forms.branches(reflect.TypeFor[Config]()) {
		if section.key == entityTypesKey { // it has the keys of sharding
			continue
		}
		out.WriteString("\n### " + section.key + "\n\n| key | default | meaning |\n|---|---|---|\n")
		r.rows(&out, section.typ, section.key, "", seen)
	}
	return out.String() + "\n"
}

// rows lists the keys below a type. If several settings have the same type, its keys are listed only
// once, and seen records the first such setting.
func (r *reference) rows(out *strings.Builder, t reflect.Type, section, path string, seen map[reflect.Type]string) {
	all := forms.branches(t)
	for i := 0; i < len(all); i++ {
		b := all[i]
		about := r.about(t, b)
		keys, values := "`"+path+b.key+"`", []string{r.value(b)}
		for ; i+1 < len(all) && r.about(t, all[i+1]) == about; i++ { // they share a comment
			keys += ", `" + path + all[i+1].key + "`"
			values = append(values, r.value(all[i+1]))
		}
		about, _, _ = strings.Cut(about, ". ")
		about = leadIn.ReplaceAllString(strings.TrimSuffix(about, "."), "")
		if !strings.Contains(keys, ",") {
			about = strings.TrimPrefix(strings.TrimPrefix(about, b.key+" "), b.key+": ")
		}
		first := seen[b.typ]
		if first != "" {
			about += "; same keys as `" + first + "`"
		}
		value := strings.Join(slices.Compact(values), "`, `")
		if value != "" {
			value = "`" + value + "`"
		}
		if b.field.name == "cluster.Config.ProofOfDeath" { // its default comes from package troupe
			value = "`true` for a service on Linux"
		}
		if conditional[b.field.name] != "" {
			value = "unset: " + value
		}
		out.WriteString("| " + keys + " | " + value + " | " + strings.ReplaceAll(about, "|", "\\|") + " |\n")
		if first != "" {
			continue
		}
		if forms[b.typ] != nil && len(forms.branches(b.typ)) > 0 {
			seen[b.typ] = section + "." + path + b.key
		}
		r.rows(out, b.typ, section, path+b.key+".", seen)
	}
}

var (
	yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")
	keyInText = regexp.MustCompile("`((?:system|cluster|management|sharding)(?:\\.[a-z][a-zA-Z]*)+)`")
)

func TestThePageIsTrue(t *testing.T) {
	t.Setenv("POD_IP", "10.0.0.7")
	t.Setenv("SHOP_TOKEN", randomText)
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	secret := write(t, "secret", randomText)
	for _, block := range yamlBlock.FindAllStringSubmatch(string(text), -1) {
		require.NoError(t, Load(write(t, "shop.yaml", strings.ReplaceAll(block[1], "/run/secrets/cluster", secret)), new(Config)))
	}
	prose, _, _ := strings.Cut(string(text), "## All settings")
	all := forms.settings(reflect.TypeFor[Config]())
	for _, key := range keyInText.FindAllStringSubmatch(prose, -1) {
		require.True(t, slices.ContainsFunc(all, func(s keyPath) bool { return s.path == key[1] }), "there is no %s", key[1])
	}
}
