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
	same(t, page, strings.ReplaceAll(want, "\n    \n", "\n\n"))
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
	all := forms.settings(reflect.TypeFor[Config]())
	for _, key := range keyInText.FindAllStringSubmatch(string(text), -1) {
		require.True(t, slices.ContainsFunc(all, func(s keyPath) bool { return strings.HasPrefix(s.path+".", key[1]+".") }), "there is no %s", key[1])
	}
}
