package cassandra

import (
	"os"
	"path/filepath"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/internal/testing/textfile"
)

func TestTheFilesOfAURLAreReadInEachEncoding(t *testing.T) {
	ca, dir := testca.New(), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	var p tlsParameters
	p.certificate, p.key, p.authorities = dir.Files()
	l := login{user: "ann", passwordFile: filepath.Join(t.TempDir(), "password")}
	require.NoError(t, os.WriteFile(l.passwordFile, []byte(" sésame \n"), 0o600))
	textfile.InEachEncoding(t, func(t *testing.T) {
		got, err := l.authenticator(nil)
		require.NoError(t, err)
		require.Equal(t, gocql.PasswordAuthenticator{Username: "ann", Password: " sésame "}, got)
		require.NoError(t, p.checkFiles())
	}, l.passwordFile, p.certificate, p.key, p.authorities)
}

func TestTheErrorForAnOversizedFileOmitsItsPath(t *testing.T) {
	file := filepath.Join(t.TempDir(), "s3cr3t")
	require.NoError(t, os.WriteFile(file, make([]byte, 4<<20+1), 0o600))
	_, err := readParameterFile("password_file", file)
	require.ErrorContains(t, err, "4 MiB")
	require.NotContains(t, err.Error(), "s3cr3t")
}

func TestEachPartOfAJoinedPEMFileIsRead(t *testing.T) {
	ca, dir := testca.New(), testca.Dir(t.TempDir())
	require.NoError(t, dir.Trust(ca))
	require.NoError(t, dir.Show(ca.Issue()))
	cert, key, authorities := dir.Files()
	textfile.Join(t, authorities, key, authorities)
	textfile.Join(t, cert, cert, key)
	p := tlsParameters{authorities: authorities, certificate: cert}
	config, err := p.config(nil)
	require.NoError(t, err)
	require.True(t, ca.Pool().Equal(config.RootCAs))
	require.NoError(t, p.checkFiles())
}
