package keys

import (
	"errors"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote/transport"
)

// Make writes a certificate for 127.0.0.1, which all processes use, and its authority to
// dir.
func Make(dir string) error {
	ca, files := testca.New("127.0.0.1"), testca.Dir(dir)
	return errors.Join(files.Trust(ca), files.Show(ca.Issue()))
}

// Transport returns TCP with TLS, which uses the certificate in dir at both ends.
func Transport(dir string) (*transport.TCP, error) {
	keys, err := transport.LoadKeys(testca.Dir(dir).Files())
	if err != nil {
		return nil, err
	}
	return &transport.TCP{TLS: keys.TLS()}, nil
}
