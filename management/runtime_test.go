package management_test

import (
	"compress/gzip"
	"io"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/management"
)

func TestTheRuntimeEndpointReportsTheGoVersionAndRuntimeStatistics(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		body := get[map[string]any](nodes[0], "/api/v1/runtime?node=b:1")
		require.Equal(t, runtime.Version(), body["version"])
		require.EqualValues(t, runtime.GOMAXPROCS(0), body["maxProcs"])
		for _, name := range []string{"goroutines", "threads", "processors", "heapBytes", "heapGoalBytes", "totalBytes", "allocatedBytes", "gogc"} {
			require.Greater(t, body[name], 0.0, name)
		}
	})
}

func TestProfilesOfLocalAndRemoteNodesAreServedGzipped(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		for kind, during := range map[string]time.Duration{"mutex": 30 * time.Second, "block": 30 * time.Second, "heap": 0, "goroutine": 0} {
			for _, node := range []string{"a:1", "b:1"} {
				from := time.Now()
				w := nodes[0].answer("GET", "/api/v1/profiles/"+kind+"?seconds=30&node="+node, nil)
				require.Equal(t, 200, w.Code, "%s: %s", kind, w.Body)
				require.InDelta(t, during, time.Since(from), float64(time.Second), kind)
				unzipped, err := gzip.NewReader(w.Body)
				require.NoError(t, err, kind)
				text, err := io.ReadAll(unzipped)
				require.NoError(t, err)
				require.NotEmpty(t, text)
			}
		}
		nodes[0].refuses(404, "choose cpu", "/api/v1/profiles/gpu")
		nodes[0].refuses(400, "from 1 to 60", "/api/v1/profiles/cpu?seconds=61")
	})
}

// This test runs outside synctest, because Go's CPU profiler and execution tracer need real time.
func TestCPUProfilesAndTracesAreServedInTheirGoFormats(t *testing.T) {
	c := start(t, management.Config{Token: token})
	for kind, begin := range map[string]string{"cpu": "\x1f\x8b", "trace": "go 1."} {
		status, body := c.send("GET", "/api/v1/profiles/"+kind+"?seconds=1", nil)
		require.Equal(t, 200, status, body)
		require.True(t, strings.HasPrefix(body, begin), kind)
	}
}

func TestASecondProfileIsRefusedWhileOneIsRunning(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		first := make(chan *httptest.ResponseRecorder)
		go func() { first <- nodes[0].answer("GET", "/api/v1/profiles/mutex?seconds=30", nil) }()
		synctest.Wait()
		nodes[0].refuses(409, "try again when it has ended", "/api/v1/profiles/heap")
		require.Equal(t, 200, (<-first).Code)
		require.Equal(t, 200, nodes[0].answer("GET", "/api/v1/profiles/heap", nil).Code)
	})
}

// The log records who has requested a profile, even though a profile changes nothing.
func TestProfilesAreInTheAuditLog(t *testing.T) {
	inClusterWith(t, management.Config{Token: token}, func(t *testing.T, nodes []*node) {
		require.Equal(t, 200, nodes[0].answer("GET", "/api/v1/profiles/heap?node=b:1", nil).Code)
		lines := get[logBody](nodes[0], "/api/v1/log?node=b:1&text=profile").Lines
		require.Len(t, lines, 1)
		require.Equal(t, "management: a client records a profile", lines[0].Message)
		require.Equal(t, map[string]any{"from": "another node", "profile": "heap", "seconds": 10.0}, lines[0].Fields)
	})
}
