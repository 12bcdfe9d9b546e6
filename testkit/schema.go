package testkit

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

var updateSchema = flag.Bool("schema.update", false, "write the schemas of messages to their files instead of comparing them")

// Schema compares the application's types in a registry with a schema file, such as
// "testdata/messages.schema", and fails the test with a list of the differences. Troupe's own
// types, whose names begin with "troupe.", are ignored in both. Changes
// that break running nodes or stored data are marked with "!". To write the file, the first
// time or because a change is intended, run
//
//	go test ./orders -run Schema -schema.update
//
// and review the file's diff.
func Schema(t testing.TB, reg *codec.Registry, file string) {
	t.Helper()
	schemaFile(t, reg, file, *updateSchema)
}

// schemaMax is the size limit of a schema file in bytes.
const schemaMax = 64 << 20

func schemaFile(t testing.TB, reg *codec.Registry, file string, update bool) {
	t.Helper()
	is := applicationTypes(reg.Schema())
	b, err := setting.ReadText(file, schemaMax)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		t.Fatalf("read schema: %v", err)
	}
	changes := ""
	if !missing {
		changes = schemaChanges(t, file, applicationTypes(string(b)), is)
	}
	switch {
	case update:
		if changes != "" {
			t.Logf("schema %s:\n%s", file, changes)
		}
		writeSchema(t, file, is)
	case missing:
		t.Fatalf("there is no schema in %s: run this test once with -schema.update and keep the file", file)
	case changes != "":
		t.Errorf("messages have changed since %s was written:\n%s\nLines with ! break what is stored or sent by other releases. If this is meant, run the test with -schema.update.", file, changes)
	}
}

// applicationTypes returns a schema without Troupe's own types. Each type is one paragraph.
func applicationTypes(schema string) string {
	paragraphs := strings.Split(strings.TrimRight(strings.ReplaceAll(schema, "\r\n", "\n"), "\n"), "\n\n")
	paragraphs = slices.DeleteFunc(paragraphs, func(p string) bool { return strings.HasPrefix(p, "troupe.") })
	return strings.Join(paragraphs, "\n\n") + "\n"
}

func schemaChanges(t testing.TB, file, was, is string) string {
	t.Helper()
	changes, err := codec.Changes(was, is)
	if err != nil {
		t.Fatalf("compare with %s: %v", file, err)
	}
	lines := make([]string, len(changes))
	for i, c := range changes {
		lines[i] = "  " + c.String()
	}
	return strings.Join(lines, "\n")
}

func writeSchema(t testing.TB, file, schema string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatalf("write schema: %v", err)
	}
	if err := os.WriteFile(file, []byte(schema), 0o644); err != nil {
		t.Fatalf("write schema: %v", err)
	}
}
