package management_test

import (
	"fmt"
	"os"
	"path"
	"strings"
	"testing"
	"time"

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

func TestADeadLetterNamesAFailedNodeOnlyIfThatCanExplainIt(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		lose := func(name string, reason actor.DropReason) {
			n.sys.Drop(n.sys.RefAt("", "/user/"+name), 1, actor.PID{}, reason)
		}
		lose("long-before", actor.DropUnreachable)
		time.Sleep(time.Minute)
		lose("just-before", actor.DropUnreachable)
		time.Sleep(3 * time.Second)
		require.NoError(t, n.cl.Down("b:1"))
		time.Sleep(20 * time.Second)
		lose("after", actor.DropBufferFull)
		lose("unrelated", actor.DropMailboxFull)
		time.Sleep(2 * time.Minute)
		lose("long-after", actor.DropUnreachable)

		failed := map[string]string{}
		for _, l := range get[adminapi.DeadLetters](n, "/api/v1/dead-letters").Letters {
			failed[path.Base(l.To)] = l.FailedNode
		}
		require.Subset(t, failed, map[string]string{"long-before": "", "just-before": "b:1", "after": "b:1", "unrelated": "", "long-after": ""})
	})
}
