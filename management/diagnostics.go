package management

import (
	"archive/zip"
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

// download answers with a ZIP archive that has a folder for each member. It asks one
// after the other, so that the answers of only one are in memory.
func (h diagnosticsHandler) download(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/zip")
	w.Header().Set("Content-Disposition", `attachment; filename="`+h.archiveName()+`"`)
	archive := zip.NewWriter(w)
	for _, x := range h.cl.Members() {
		if r.Context().Err() != nil || h.addNode(r.Context(), archive, x.Addr) != nil {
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

// addNode writes the folder of a node. What the node doesn't answer becomes error.txt.
func (h diagnosticsHandler) addNode(ctx context.Context, archive *zip.Writer, addr string) error {
	for _, d := range archiveFiles {
		got, err := h.peers.ask(ctx, addr, d.peerRequest)
		if err == nil && got.Status != http.StatusOK {
			err = fmt.Errorf("%s answers %d: %s", d.Path, got.Status, got.Body)
		}
		file, body := d.file, got.Body
		if err != nil {
			file, body = "error.txt", []byte(err.Error()+"\n")
		}
		w, failed := archive.Create(folderOf(addr) + "/" + file)
		if failed == nil {
			_, failed = w.Write(body)
		}
		if failed != nil || err != nil {
			return failed // after an error the node isn't asked again
		}
	}
	return nil
}
