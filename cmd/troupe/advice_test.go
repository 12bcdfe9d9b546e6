package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/config"
)

// operatorTexts returns the string literals of this command, the management API and the doctor, by
// their position in the source.
func operatorTexts(t *testing.T) map[string]string {
	texts, files := map[string]string{}, gotoken.NewFileSet()
	for _, dir := range []string{".", "../../management", "../../management/doctor", "../../management/internal/health"} {
		names, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		require.NotEmpty(t, names, dir)
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			file, err := parser.ParseFile(files, name, nil, 0)
			require.NoError(t, err)
			for node := range ast.Preorder(file) {
				if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == gotoken.STRING {
					texts[files.Position(literal.Pos()).String()], _ = strconv.Unquote(literal.Value)
				}
			}
		}
	}
	return texts
}

// complaintsAbout returns the errors and warnings of a service that reads the environment and a file
// with the given content.
func complaintsAbout(t *testing.T, content string) string {
	file := filepath.Join(t.TempDir(), "node.yaml")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	var warnings []string
	err := config.Loader{Warn: func(w string) { warnings = append(warnings, w) }}.Load(file, new(troupe.Settings))
	return fmt.Sprint(err, warnings)
}

// isKey reports whether a service knows key, such as "management.writes".
func isKey(t *testing.T, key string) bool {
	content := strings.ReplaceAll(key, ".", ": {") + ": " + strings.Repeat("}", strings.Count(key, "."))
	return complaintsAbout(t, content) == "<nil> []"
}

func TestAdviceNamesSettingsThatExist(t *testing.T) {
	require.False(t, isKey(t, "management.journal"), "only a program can set that field")
	require.False(t, isKey(t, "cluster.heartbeat.pause"))
	recorded, err := os.ReadFile("../../api/operations/config.txt")
	require.NoError(t, err)

	key := regexp.MustCompile(`(?:^|[ (])((?:system|cluster|management|sharding|entityTypes|store|http)\.(?:TYPE|[a-z][\w-]*)(?:\.[a-z][\w-]*)*)`)
	variable := regexp.MustCompile(`TROUPE_[A-Z_]*[A-Z]`)
	var keys []string
	for at, text := range operatorTexts(t) {
		for _, match := range key.FindAllStringSubmatch(text, -1) {
			if !strings.HasSuffix(match[1], ".json") { // a file in the diagnostics archive
				assert.True(t, isKey(t, match[1]), "%s names the key %s, which doesn't exist", at, match[1])
				keys = append(keys, match[1])
			}
		}
		for _, name := range variable.FindAllString(text, -1) {
			ofCommand := slices.Contains([]string{"TROUPE_NODE", "TROUPE_TOKEN", "TROUPE_TOKEN_FILE"}, name)
			assert.True(t, ofCommand || strings.Contains(string(recorded), "variable "+name+"\n"), "%s names the variable %s, which doesn't exist", at, name)
		}
	}
	require.Subset(t, keys, []string{"management.writes", "management.hosts", "management.values", "cluster.heartbeat.acceptablePause"})
}

func TestAdviceNamesNoFieldThatHasAKey(t *testing.T) {
	recorded, err := os.ReadFile("../../api/operations/config.txt")
	require.NoError(t, err)
	// A field of one word can't be told from an ordinary word, so those are listed.
	fields := []string{"Advertise", "Backups", "Downing", "Hosts", "Listen", "Seeds", "Socket", "Token", "Values"}
	for _, match := range regexp.MustCompile(`(?m)^key \S*\.([a-z]+[A-Z]\w*)$`).FindAllStringSubmatch(string(recorded), -1) {
		fields = append(fields, strings.ToUpper(match[1][:1])+match[1][1:])
	}
	field := regexp.MustCompile(`\b(management|actor|cluster|sharding)\.Config\b|[ .](` + strings.Join(fields, "|") + `)\b`)
	for at, text := range operatorTexts(t) {
		if !strings.Contains(filepath.ToSlash(at), "management/config.go") { // Validate answers a Go caller
			assert.Empty(t, field.FindString(text), "%s: name the key of the configuration file, or say that the program has to change: %q", at, text)
		}
	}
}
