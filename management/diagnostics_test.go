package management_test

import (
	"archive/zip"
	"bytes"
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// unzip returns the files of an archive.
func unzip(t *testing.T, archive *zip.Reader) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, f := range archive.File {
		r, err := f.Open()
		require.NoError(t, err)
		text, err := io.ReadAll(r)
		require.NoError(t, err)
		files[f.Name] = string(text)
	}
	return files
}

func TestDiagnosticsCoverAllMembersAndContainNoSecrets(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		nodes[0].withThird(management.Config{}, func() {
			body := nodes[0].answer("GET", "/api/v1/diagnostics", nil).Body.Bytes()
			archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
			require.NoError(t, err)
			files := unzip(t, archive)
			for _, folder := range []string{"a_1/", "b_1/"} {
				require.Contains(t, files[folder+"members.json"], `"selfNode":"troupe://shop@`+strings.ReplaceAll(folder[:3], "_", ":"), "each node has its own view")
				require.Contains(t, files[folder+"config.json"], "cluster.heartbeat.every")
				require.Contains(t, files[folder+"goroutines.txt"], "goroutine profile: total")
				require.Contains(t, files[folder+"build.txt"], "go\t")
				require.Contains(t, files[folder+"metrics.txt"], "troupe_cluster_ready 1\n")
			}
			require.Contains(t, files["c_1/error.txt"], "c:1 has no management with a token (management.token)")
			require.Len(t, files, 2*21+1)
			for name, text := range files {
				require.NotContains(t, text, secret, name)
				require.NotContains(t, text, token, name)
			}
		})
	})
}

// A node that was downed writes a report of the events as it saw them. A node that leaves doesn't.
func TestANodeReportsItsEnd(t *testing.T) {
	for _, downed := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			n := openNode(t, memnet.New(), "a:1", management.Config{Token: token, ReportsIn: dir})
			<-n.cl.Up().Done()
			if downed {
				require.NoError(t, n.cl.Down("a:1"))
				<-n.cl.Done()
			}
			require.NoError(t, n.sys.Stop(context.Background()))
			found, err := filepath.Glob(filepath.Join(dir, "a_1-diagnostics-2000*Z.zip"))
			require.NoError(t, err)
			if !downed {
				require.Empty(t, found)
				return
			}
			require.Len(t, found, 1)
			archive, err := zip.OpenReader(found[0])
			require.NoError(t, err)
			defer archive.Close()
			require.Contains(t, unzip(t, &archive.Reader)["a_1/events.json"], "MemberDowned")
		})
	}
}

// The shutdown that writes the report can begin as soon as the membership has ended, so the events
// must be recorded by then. The callback reads them in that very turn of the cluster's actor.
func TestTheLastEventsAreRecordedWhenTheMembershipEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, memnet.New(), "a:1", management.Config{Token: token})
		<-n.cl.Up().Done()
		recorded := make(chan string, 1)
		n.cl.OnMemberRemoved(func() { recorded <- n.answer("GET", "/api/v1/events", nil).Body.String() })
		require.NoError(t, n.cl.Down("a:1"))
		events := <-recorded
		require.NoError(t, n.sys.Stop(context.Background()))
		require.Contains(t, events, `"type":"MemberDowned"`)
		require.Contains(t, events, `"type":"Ended"`)
	})
}

func TestSlowTurnsAreListedWithTheirStacksUpToALimitOf100(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		for range 101 {
			n.sys.Publish(actor.SlowTurn{Actor: n.sys.RefAt("", "/user/sloth"), MessageType: "shop.Nap", For: time.Second, Stack: "main.sleep()"})
		}
		type body struct {
			SlowTurns []struct {
				Time                       time.Time
				Actor, Message, For, Stack string
			}
		}
		all := get[body](n, "/api/v1/slow-turns").SlowTurns
		require.Len(t, all, 100)
		require.Equal(t, "troupe://shop@a:1/user/sloth shop.Nap 1s main.sleep()", all[0].Actor+" "+all[0].Message+" "+all[0].For+" "+all[0].Stack)
	})
}
