package release_test

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/base/release"
)

func ExampleProtocol() {
	client := release.Protocol{Oldest: 2, Newest: 3, Release: "v2.0.0"}
	gateway := release.Protocol{Oldest: 1, Newest: 1}
	if !client.Overlaps(gateway) {
		fmt.Printf("%v against %v: %s\n", client, gateway, client.Remedy("the client", gateway, "the gateway"))
	}
	// Output: protocols 2 to 3 (Troupe v2.0.0) against protocol 1: upgrade Troupe on the gateway
}
