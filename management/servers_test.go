package management

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADashboardsURLCanBeOpenedFromAnotherMachineOrSaysThatItCannot(t *testing.T) {
	for _, c := range []struct {
		address   dashboardAddress
		node, url string
		local     bool
	}{
		{dashboardAddress{advertised: "10.0.0.2:8558"}, "10.0.0.2:2551", "http://10.0.0.2:8558/dashboard/", false},
		{dashboardAddress{advertised: "[::]:8558"}, "10.0.0.2:2551", "http://10.0.0.2:8558/dashboard/", false},
		{dashboardAddress{advertised: "0.0.0.0:8558"}, "[fd00::2]:2551", "http://[fd00::2]:8558/dashboard/", false},
		{dashboardAddress{advertised: "shop.example:443", encrypted: true}, "10.0.0.2:2551", "https://shop.example:443/dashboard/", false},
		{dashboardAddress{advertised: "127.0.0.1:8558"}, "10.0.0.2:2551", "http://127.0.0.1:8558/dashboard/", true},
		{dashboardAddress{advertised: "127.0.0.1:8559"}, "localhost:2552", "http://127.0.0.1:8559/dashboard/", false},
	} {
		url, local := c.address.url(c.node)
		require.Equal(t, c.url, url)
		require.Equal(t, c.local, local, url)
	}
}
