package compat_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

var storedWrite = flag.String("stored.write", "", "the file to which TestWriteStoredSamples writes; see testdata/stored/write")

// sameButForZones compares values. Release 0.1 returns times in time.Local, which reflect.DeepEqual
// tells from UTC even if it is UTC, so values that contain the samples' day are compared as JSON.
func sameButForZones(a, b any) bool {
	x, _ := json.Marshal(a)
	y, _ := json.Marshal(b)
	return reflect.DeepEqual(a, b) || bytes.Contains(x, []byte(day.Format(time.DateOnly))) && bytes.Equal(x, y)
}

func scopeOf(sys *actor.System, reg *codec.Registry) codec.Scope {
	return codec.Scope{Registry: reg, System: sys}
}

// TestWriteStoredSamples writes a line for each sample that this build can encode: its name,
// whether this build reads it back as the same value, the name of its type, and its payload.
func TestWriteStoredSamples(t *testing.T) {
	if *storedWrite == "" {
		t.Skip("needs -stored.write")
	}
	defer func(local *time.Location) { time.Local = local }(time.Local)
	time.Local = time.UTC
	var out strings.Builder
	sys := sampleSystem(t)
	for _, s := range samples(sys) {
		reg := codec.NewRegistry()
		if s.register(reg) != nil {
			continue
		}
		name, payload, err := reg.Encode(scopeOf(sys, reg), nil, s.value)
		if err != nil {
			continue
		}
		outcome := "lossy"
		if back, err := reg.Decode(scopeOf(sys, reg), name, payload); err == nil && sameButForZones(s.value, back) {
			outcome = "same"
		}
		fmt.Fprintf(&out, "%s %s %s %x\n", s.name, outcome, name, payload)
	}
	require.NoError(t, os.WriteFile(*storedWrite, []byte(out.String()), 0o644))
}
