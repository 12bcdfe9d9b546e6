package artifactstate_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// copyWithLibraries copies files and folders into the folder $0, with the libraries that they need.
// It adds the user and the data folder of the public image of PostgreSQL.
const copyWithLibraries = `set -e
mkdir -p -m 1777 "$0/tmp" "$0/var/lib/postgresql/data"
mkdir "$0/etc"
echo postgres:x:999:999::/:/bin/sh > "$0/etc/passwd"
echo postgres:x:999: > "$0/etc/group"
cp /etc/ld.so.cache "$0/etc" # finds the libraries that are outside the standard folders
cp --parents --recursive --dereference "$@" $(ldd "$@" 2>/dev/null | grep -o '/[^ ]* (0x' | cut -d' ' -f1 | sort -u) "$0"`

// imageOf builds an image from a shell and files of this machine. Unlike an image of standIn, it
// needs no volumes, so manifests can use it unchanged. path is added to its PATH.
func (p *podman) imageOf(t *testing.T, name, entry, path string, files ...string) {
	t.Helper()
	dir := t.TempDir()
	writeFile(t, dir+"/files/entry", entry)
	output(t, exec.Command("sh", append([]string{"-c", copyWithLibraries, dir + "/files", "/bin/sh"}, files...)...))
	writeFile(t, dir+"/Dockerfile", "FROM scratch\nCOPY files /\nENV PATH="+path+":/usr/bin\nSTOPSIGNAL SIGINT\nENTRYPOINT [\"/entry\"]\n")
	p.do(t, "build", "--layers=false", "--tag="+name, dir)
}

// postgresImage builds a substitute for the public image from Debian's server, and returns its name.
func (p *podman) postgresImage(t *testing.T) string {
	t.Helper()
	servers, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	require.NotEmpty(t, servers, "install Debian's package postgresql")
	bin := filepath.Dir(servers[0])
	lib := filepath.Join(bin, "..", "lib")
	name := "docker.io/library/" + regexp.MustCompile(`image: (postgres:\S+)`).FindStringSubmatch(readDeploy(t, "compose.yaml"))[1]
	p.imageOf(t, name, postgresEntry, bin, bin+"/initdb", bin+"/postgres", bin+"/pg_isready", lib+"/plpgsql.so", lib+"/dict_snowball.so",
		"/usr/share/postgresql", "/usr/share/zoneinfo/UTC", "/usr/bin/id", "/usr/bin/setpriv", "/usr/bin/mkdir", "/usr/bin/chown", "/usr/bin/locale")
	return name
}
