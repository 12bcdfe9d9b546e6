package transport

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

func TestACertificateIsValidOnlyForTheHostsThatItNames(t *testing.T) {
	cert := testca.New("127.0.0.1", "n1.shop.internal", "spiffe://shop/node/1").Issue().Leaf
	require.NoError(t, verifyAddr(cert, "127.0.0.1:1234"))
	require.NoError(t, verifyAddr(cert, "n1.shop.internal:1"))
	require.ErrorContains(t, verifyAddr(cert, "127.0.0.2:1234"), "127.0.0.2:1234")
	require.Error(t, verifyAddr(cert, "127.0.0.1"), "no port")
}
