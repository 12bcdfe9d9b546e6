package main

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/frozen"
)

var update = flag.Bool("update", false, "record new flags in the folder api")

func TestFlagsAreAPI(t *testing.T) {
	var help strings.Builder
	_, err := parseOptions([]string{"-help"}, &help)
	require.ErrorIs(t, err, flag.ErrHelp)
	var lines []string
	for _, name := range regexp.MustCompile(`(?m)^  -\S+`).FindAllString(help.String(), -1) {
		lines = append(lines, "artifactstate "+strings.TrimSpace(name))
	}
	frozen.Check(t, "operations/artifactstate.txt", lines, *update)
}
