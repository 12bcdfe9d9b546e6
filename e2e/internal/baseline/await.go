package baseline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// Await posts in as JSON to url, which process serves, until it receives a JSON answer for which
// holds returns true. If holds is nil, any answer with the status 200 suffices. Await fails the test
// when patience has passed, or as soon as the process has exited.
func Await[Out any](t *testing.T, process *multinode.Process, patience time.Duration, url string, in any, holds func(Out) bool) (answer Out) {
	t.Helper()
	request, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	client := http.Client{Timeout: patience}
	defer client.CloseIdleConnections()
	testkit.Eventually(t, patience, func() error {
		select {
		case <-process.Done():
			t.Fatalf("the process that serves %s has exited", url)
		case <-time.After(20 * time.Millisecond): // faster polling would take a core from the nodes
		}
		response, err := client.Post(url, "", bytes.NewReader(request))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		var latest Out // decoding into answer would keep the fields that only an earlier answer had
		if err != nil || response.StatusCode != http.StatusOK || json.Unmarshal(body, &latest) != nil || holds != nil && !holds(latest) {
			return fmt.Errorf("%s answers %s: %s", url, response.Status, body)
		}
		answer = latest
		return nil
	})
	return answer
}
