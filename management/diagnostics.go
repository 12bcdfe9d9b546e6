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

// archiveFiles are the answers that the archive has of each node, by the name of the file.
var archiveFiles = []struct {
	file string
	peerRequest
}{
	{"doctor.json", peerRequest{"/api/v1/doctor", ""}},
	{"health.json", peerRequest{"/api/v1/health", ""}},
	{"log.json", peerRequest{"/api/v1/log", "limit=1000"}},
	{"projections.json", peerRequest{"/api/v1/projections", "node=self"}}, // with any node, the answer is about one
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

// diagnosticsHandler collects the responses of nodes in an archive.
type diagnosticsHandler struct {
	cl    *cluster.Cluster
	peers *peers
}

// download answers with a ZIP archive that has a folder for each member of every zone, and for this
// node. It asks one after the other, so that the answers of only one are in memory.
func (h diagnosticsHandler) download(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/zip")
	w.Header().Set("Content-Disposition", `attachment; filename="`+h.archiveName()+`"`)
	archive := zip.NewWriter(w)
	for _, addr := range nodesOfAllZones(h.cl) {
		if r.Context().Err() != nil || h.addNode(r.Context(), archive, addr) != nil {
			return // the client has gone, and an archive without an end can't be mistaken for a whole one
		}
	}
	_ = archive.Close()
}

func (h diagnosticsHandler) archiveName() string {
	return "diagnostics-" + h.cl.System().Clock().Now().UTC().Format("20060102T150405Z") + ".zip"
}

// folderOf returns a name for files about a node, which every file system takes.
func folderOf(addr string) string {
	return strings.NewReplacer(":", "_", "[", "", "]", "").Replace(addr)
}

// addNode writes the folder of a node. What is missing is explained in error.txt.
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
		if err != nil { // each further request would wait as long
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
