package transport_test

import (
	"fmt"
	"os"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote/transport"
)

// This example sets up a transport with TLS. Also pass the keys as remote.Config.Keys, so that the
// node reloads the files when they change.
func Example() {
	dir, err := os.MkdirTemp("", "keys")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cert, key, authorities, err := issue(dir) // your certificate authority does this
	if err != nil {
		fmt.Println(err)
		return
	}
	keys, err := transport.LoadKeys(cert, key, authorities)
	if err != nil {
		fmt.Println(err)
		return
	}
	tcp := &transport.TCP{TLS: keys.TLS("*.shop.internal")}
	fmt.Println("encrypts:", tcp.Secure())
	// Output:
	// encrypts: true
}

func issue(path string) (cert, key, authorities string, err error) {
	ca, dir := testca.New("127.0.0.1", "n1.shop.internal"), testca.Dir(path)
	if err = dir.Trust(ca); err == nil {
		err = dir.Show(ca.Issue())
	}
	cert, key, authorities = dir.Files()
	return cert, key, authorities, err
}
