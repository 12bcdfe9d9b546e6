package servertest

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/troupe-go/troupe/internal/testing/ports"
)

// S3 is a server with the API of Amazon S3, over plain HTTP.
type S3 struct {
	Addr                 string // host and port
	AccessKey, SecretKey string // credentials with all permissions
}

// SeaweedFS starts a SeaweedFS without any buckets, and returns its S3 gateway.
func SeaweedFS(t testing.TB) S3 {
	t.Helper()
	program, err := exec.LookPath("weed")
	if err != nil {
		Missing(t, "SeaweedFS", "micromamba create -p ~/seaweedfs -c conda-forge seaweedfs && export PATH=$PATH:~/seaweedfs/bin")
	}
	s3, dir, sockets := S3{ports.ForTest(t), rand.Text(), rand.Text()}, t.TempDir(), SocketDir(t)
	config := filepath.Join(dir, "s3.json")
	const identities = `{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin"]}]}`
	if err := os.WriteFile(config, fmt.Appendf(nil, identities, s3.AccessKey, s3.SecretKey), 0o600); err != nil {
		t.Fatal(err)
	}
	portOf := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return port
	}
	args := []string{
		"server", "-ip=127.0.0.1", "-dir=" + dir, "-volume.max=100",
		"-master.peers=none", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
		"-filer", "-filer.localSocket=" + filepath.Join(sockets, "filer"),
		"-s3", "-s3.config=" + config, "-s3.localSocket=" + filepath.Join(sockets, "s3"), "-s3.port=" + portOf(s3.Addr), "-s3.port.iceberg=0",
	}
	for _, service := range []string{"master", "volume", "filer"} {
		args = append(args, "-"+service+".port="+portOf(ports.ForTest(t)))
	}
	for _, service := range []string{"master", "volume", "filer", "s3"} {
		port := portOf(ports.ForTest(t))
		args = append(args, "-"+service+".port.grpc="+port)
		t.Cleanup(func() { _ = os.Remove("/tmp/seaweedfs-" + service + "-grpc-" + port + ".sock") }) // no flag moves this socket
	}
	serve(t, program, args...).healthy(t, "http://"+s3.Addr+"/healthz")
	return s3
}
