package management_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func TestTheAPIAndTheManualExplainEveryReasonAlike(t *testing.T) {
	var names []string
	for r := actor.DropStopped; !strings.HasPrefix(r.String(), "reason "); r++ { // a value that is no reason prints as "reason 18"
		names = append(names, r.String())
	}
	manual, err := os.ReadFile("../docs/operate/troubleshoot.md")
	require.NoError(t, err)
	inCluster(t, func(t *testing.T, nodes []*node) {
		var explained []string
		table := "| Reason | Meaning | What to do |\n|---|---|---|\n"
		for _, r := range get[adminapi.Reasons](nodes[0], "/api/v1/dead-letter-reasons").Reasons {
			explained = append(explained, r.Name)
			table += fmt.Sprintf("| %s | %s | %s |\n", r.Name, r.Meaning, r.Advice)
		}
		require.Equal(t, names, explained)
		require.True(t, strings.Contains(string(manual), table+"\n"), "troubleshoot.md must have this table:\n%s", table)
	})
}
