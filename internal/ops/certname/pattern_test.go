package certname

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

func TestValidatePatternRejectsCatchAllsAndMisplacedWildcards(t *testing.T) {
	for pattern, want := range map[string]string{
		"n1.shop.internal": "", "*.shop.internal": "", "10.0.0.1": "", "10.0.0.0/8": "", "::1": "", "spiffe://shop/node/1": "", "spiffe://shop/*": "",
		"": "everybody", "*": "everybody", "spiffe://*": "everybody", "spiffe:///*": "everybody", "spiffe://": "everybody",
		"spiffe://shop*": "after a slash", "spiffe://*/node": "after a slash", "spiffe://shop/*/*": "after a slash",
		"*.": "first label", "n*.shop.internal": "first label", "*.*.internal": "first label", "**": "first label", "shop.*": "first label",
	} {
		err := ValidatePattern(pattern)
		if want == "" {
			require.NoError(t, err, pattern)
		} else {
			require.ErrorContains(t, err, want, pattern)
		}
	}
}

func TestACertificateMatchesByDNSNameIPOrURIButNotByCommonName(t *testing.T) {
	cert := testca.New("127.0.0.1", "n1.shop.internal", "spiffe://shop/node/1").Issue().Leaf
	for _, c := range []struct {
		title, pattern string
		matches        bool
	}{
		{"the name, in capitals", "N1.shop.internal", true},
		{"the domain", "*.shop.internal", true},
		{"the domain above", "*.internal", false},
		{"a name that ends like it", "*.op.internal", false},
		{"the address", "127.0.0.1", true},
		{"another address", "127.0.0.2", false},
		{"the network", "127.0.0.0/8", true},
		{"another network", "10.0.0.0/8", false},
		{"the URI", "spiffe://shop/node/1", true},
		{"URIs that begin like it", "spiffe://shop/*", true},
		{"URIs of another trust domain", "spiffe://bank/*", false},
		{"the common name, which doesn't count", "node", false},
	} {
		require.Equal(t, c.matches, Matches(c.pattern, cert), c.title)
	}
}
