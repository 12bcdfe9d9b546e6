package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/testing/frozen"
)

func TestCommandsAndFlagsAreAPI(t *testing.T) {
	var lines []string
	addFlags := func(command, names string) {
		(&options{}).flagSet(names).VisitAll(func(f *flag.Flag) {
			lines = append(lines, fmt.Sprintf("troupe %s -%s %T", command, f.Name, f.Value.(flag.Getter).Get()))
		})
	}
	addFlags("COMMAND", common)
	for _, c := range commands() {
		for n, most := c.arguments(); n <= most; n++ {
			lines = append(lines, fmt.Sprintf("troupe %s with %d arguments", c.name, n))
		}
		addFlags(c.name, c.flags)
	}
	for alias, name := range aliases {
		lines = append(lines, fmt.Sprintf("troupe %s means troupe %s", alias, name))
	}
	for _, format := range []string{"table", "wide", "json", "yaml", "name"} {
		require.NoError(t, (&options{output: format}).checkOutput())
		lines = append(lines, "troupe COMMAND -o "+format)
	}
	for meaning, code := range map[string]int{
		"success": exitOK, "failure": exitFailed, "wrong usage": exitUsage, "unhealthy": exitUnhealthy, "unreachable": exitUnreachable,
	} {
		lines = append(lines, fmt.Sprintf("exit code %d means %s", code, meaning))
	}
	getenv := func(name string) string { lines = append(lines, "variable "+name); return "" }
	require.Zero(t, run(shell{out: new(bytes.Buffer), getenv: getenv}, []string{"version"}))
	frozen.Check(t, "operations/cli.txt", lines, *update)
}

// Most commands print the node's answer as it is, and package management guards those answers.
// Real output shows that each command still prints the same answer. The types that the command
// assembles itself are described in full, because their fields may be absent from real output.
func TestJSONOutputIsAPI(t *testing.T) {
	var lines []string
	for name, typ := range map[string]reflect.Type{
		"cluster status": reflect.TypeFor[statusBody](), "doctor": reflect.TypeFor[[]examination](),
		"shard verify": reflect.TypeFor[[]remembered](), "log show -follow": reflect.TypeFor[adminapi.LogLine](),
	} {
		lines = append(lines, fieldsOfType("troupe "+name+" prints ", typ)...)
	}
	inShop(t, func(t *testing.T, s *shop) {
		s.subscribe()
		s.startCheckouts()
		for _, line := range []string{
			"cluster status", "cluster members", "cluster history", "shard list", "shard show cart", "shard locate cart ada",
			"shard verify subscription", "shard resume cart", "singleton list", "ddata list", "ddata keys stock", "ddata get stock ink/blue",
			"service list", "pubsub list", "persistence list", "persistence events cart/ada", "persistence verify", "lease list",
			"projection list", "projection pause sales", "projection resume sales", "actor list", "actor tree", "actor show /user/checkout",
			"deadletters", "askcycles", "slowturns", "associations", "log show", "log level", "log level DEBUG /user/checkout", "health", "version",
			"config cluster.heartbeat.every", "metrics troupe_actors",
			"feed list", "outbox list", "outbox refused", "outbox show account/42", "saga types", "saga list checkout parked", "saga show checkout 17", "entity show cart ada",
			"member-status", "leader", "unreachable", "is-singleton", "is-available",
		} {
			synctest.Wait()
			printed := enter(s.managements, "troupe -json "+line)
			var value any
			require.NoError(t, json.NewDecoder(strings.NewReader(printed)).Decode(&value), "%s: %s", line, printed)
			lines = append(lines, outermostFields("troupe "+line+" prints ", value)...)
		}
	})
	frozen.Check(t, "operations/cli-json.txt", lines, *update)
}

// fieldsOfType lists the JSON fields of a type, at all depths.
func fieldsOfType(at string, t reflect.Type) (lines []string) {
	switch {
	case t == reflect.TypeFor[json.RawMessage](): // an alias, so reflection reports another name
		return []string{at + " as RawMessage"}
	case t.Implements(reflect.TypeFor[json.Marshaler]()):
		return []string{at + " as " + t.Name()}
	case t.Kind() == reflect.Slice:
		return fieldsOfType(at+"[]", t.Elem())
	case t.Kind() == reflect.Map:
		return fieldsOfType(at+".*", t.Elem())
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			if f.Anonymous {
				lines = append(lines, fieldsOfType(at, f.Type)...)
				continue
			}
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			lines = append(lines, fieldsOfType(at+"."+name, f.Type)...)
		}
		return lines
	}
	return []string{at + " as " + t.Kind().String()}
}

// outermostFields lists the fields of a JSON object, or else names the kind of the value.
func outermostFields(at string, value any) (lines []string) {
	switch value := value.(type) {
	case map[string]any:
		for name := range value {
			lines = append(lines, at+"."+name)
		}
		return lines
	case []any:
		return []string{at + "[]"}
	}
	return []string{fmt.Sprintf("%sa %T", at, value)}
}
