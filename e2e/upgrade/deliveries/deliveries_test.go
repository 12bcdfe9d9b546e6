package main

import (
	"encoding/json"
	"flag"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
)

var fromBaseline = flag.Bool("baseline", false, "alternate between the newest release and the working tree; needs the git history")

// Each version must recognise the redeliveries of what the other one has stored, and read the rest.
func TestEachDeliveryIsStoredOnceThroughUpdatesAndRollbacks(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released := baseline.Released(t).BuildCopy(t, "")
	working := baseline.Working(t).Build(t, "e2e/upgrade/deliveries", "")
	file := filepath.Join(t.TempDir(), "books.db")
	var want []Entry
	for i, program := range []string{released, working, released, working, working, released, released} {
		round := i + 1
		var log strings.Builder
		cmd := exec.CommandContext(t.Context(), program, "-data", file, "-round", strconv.Itoa(round))
		cmd.Stderr = &log
		output, err := cmd.Output()
		require.NoError(t, err, "round %d:\n%s", round, &log)
		var got map[string][]Entry
		require.NoError(t, json.Unmarshal(output, &got))

		for _, sender := range senders {
			want = append(want, Entry{sender, round})
		}
		for _, book := range books {
			require.Equal(t, want, got[book], "round %d, book %s", round, book)
		}
		require.NotContains(t, log.String(), "snapshots were passed over", "round %d", round)
	}
}
