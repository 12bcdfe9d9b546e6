package service_test

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/management/doctor"
)

func certificateFor(lifetime time.Duration) *tls.Certificate {
	return testca.New().Issue(testca.Until(time.Now().Add(lifetime)))
}

func TestTheCertificatesAndErrorsOfBothPortsAreReported(t *testing.T) {
	var served atomic.Pointer[tls.Certificate]
	served.Store(certificateFor(time.Hour))
	var s troupe.Settings
	log := new(logbuffer.Buffer)
	s.System.Logger = slog.New(slog.NewTextHandler(log, nil))
	s.HTTP.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return served.Load(), nil }}
	s.Management.TLS = &tls.Config{Certificates: []tls.Certificate{*certificateFor(time.Hour)}}
	args := []string{"-listen", "127.0.0.1:0", "-http", "127.0.0.1:0", "-management", "127.0.0.1:0"}
	n, stop, ended := launch(t, troupe.Options{Settings: &s, Args: args}, func(n *troupe.Node) error { return n.Serve(n.Handler()) })
	defer func() { stop(); require.NoError(t, <-ended) }()
	problem := func() string {
		for _, f := range doctor.Examine(n.Cluster()) {
			if f.Rule == "certificate" {
				return f.Problem
			}
		}
		return ""
	}
	require.Eventually(t, func() bool { return strings.Contains(problem(), "the HTTP server") }, patience, 10*time.Millisecond)
	served.Store(certificateFor(1000 * time.Hour))
	require.Eventually(t, func() bool { return !strings.Contains(problem(), "the HTTP server") }, patience, 10*time.Millisecond)
	management := regexp.MustCompile(`the management at (\S+) ends on`).FindStringSubmatch(problem())
	require.NotNil(t, management, problem())

	conn, err := net.Dial("tcp", management[1])
	require.NoError(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, "no handshake\n")
	require.NoError(t, err)
	require.Eventually(t, func() bool { return strings.Contains(log.String(), "TLS handshake error") }, patience, 10*time.Millisecond)
}
