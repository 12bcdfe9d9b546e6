package management

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/cluster"
)

// archiveFiles lists the files in each node's folder of a diagnostics archive, with the request
// whose response is stored in each file.
var archiveFiles = []struct {
	file string
	peerRequest
}{
	{"doctor.json", peerRequest{"/api/v1/doctor", ""}},
	{"health.json", peerRequest{"/api/v1/health", ""}},
	{"log.json", peerRequest{"/api/v1/log", "limit=1000"}},
	// Any value of node selects local data only.
	{"projections.json", peerRequest{"/api/v1/projections", "node=self"}},
	{"sagas.json", peerRequest{sagasPath, "node=self"}},
	{"outboxes.json", peerRequest{outboxesPath, "node=self"}},
	{"members.json", peerRequest{"/cluster/members", ""}},
	{"events.json", peerRequest{"/api/v1/events", "limit=1000"}},
	{"figures.json", peerRequest{"/api/v1/figures", ""}},
	{"metrics.txt", peerRequest{"/api/v1/metrics", ""}},
	{"config.json", peerRequest{"/api/v1/config", ""}},
	{"build.txt", peerRequest{"/api/v1/build", ""}},
	{"associations.json", peerRequest{"/api/v1/associations", ""}},
	{"shards.json", peerRequest{"/api/v1/shards", ""}},
	{"dead-letters.json", peerRequest{"/api/v1/dead-letters", "limit=1000"}},
	{"slow-turns.json", peerRequest{"/api/v1/slow-turns", ""}},
	{"ask-cycles.json", peerRequest{"/api/v1/ask-cycles", ""}},
	{"leases.json", peerRequest{"/api/v1/leases", ""}},
	{"actors.json", peerRequest{"/api/v1/actors", "sort=waiting&limit=100"}},
	{"runtime.json", peerRequest{"/api/v1/runtime", ""}},
	{"goroutines.txt", peerRequest{"/api/v1/goroutines", ""}},
}

// diagnosticsHandler builds the diagnostics archive, a ZIP file with the management API responses
// of each node.
type diagnosticsHandler struct {
	cl    *cluster.Cluster
	peers *peers
}

// download responds with a ZIP archive that contains a folder for this node and for each member of
// every zone. It queries the nodes sequentially, so that only one node's responses are in memory at
// a time.
func (h diagnosticsHandler) download(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/zip")
	w.Header().Set("Content-Disposition", `attachment; filename="`+h.archiveName()+`"`)
	archive := zip.NewWriter(w)
	for _, addr := range nodesOfAllZones(h.cl) {
		// If the client has disconnected, don't close the archive. Without the ZIP trailer, a
		// partial archive can't be mistaken for a complete one.
		if r.Context().Err() != nil || h.addNode(r.Context(), archive, addr) != nil {
			return
		}
	}
	_ = archive.Close()
}

func (h diagnosticsHandler) archiveName() string {
	return "diagnostics-" + h.cl.System().Clock().Now().UTC().Format("20060102T150405Z") + ".zip"
}

// folderOf converts the node address addr to a name that is valid on every file system.
func folderOf(addr string) string {
	return strings.NewReplacer(":", "_", "[", "", "]", "").Replace(addr)
}

// addNode queries the node at addr and writes its folder to archive. Failed requests are listed in
// the folder's error.txt; addNode returns an error only if it can't write the archive.
func (h diagnosticsHandler) addNode(ctx context.Context, archive *zip.Writer, addr string) error {
	add := func(file string, body []byte) error {
		w, err := archive.Create(folderOf(addr) + "/" + file)
		if err == nil {
			_, err = w.Write(body)
		}
		return err
	}
	var missing []byte
	for _, f := range archiveFiles {
		got, err := h.peers.ask(ctx, addr, f.peerRequest)
		if err != nil { // give up: each further request could wait for its timeout too
			missing = fmt.Appendln(missing, err)
			break
		}
		if got.Status != http.StatusOK {
			missing = fmt.Appendf(missing, "%s answers %d: %s\n", f.Path, got.Status, bytes.TrimSpace(got.Body))
		} else if err := add(f.file, got.Body); err != nil {
			return err
		}
	}
	if missing == nil {
		return nil
	}
	return add("error.txt", missing)
}
