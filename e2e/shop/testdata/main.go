package main

import (
	"bufio"
	"flag"
	"os"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/examples/shop/payments"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// main is that of the shop with two more flags.
func main() {
	s := newShop(payments.NewMock())
	var settings troupe.Settings
	settings.Cluster.Roles = []string{pricingRole}
	flags := func(flags *flag.FlagSet) {
		s.flags(flags)
		flags.StringVar(&settings.Cluster.AppVersion, "version", "", "`version` of the application")
		flags.Func("clock", "`offset` of the wall clock; each line of the standard input is a new offset", func(offset string) error {
			clock := new(drill.SkewedClock)
			settings.System.Clock = clock
			err := clock.Set(offset, os.Stdout)
			go func() {
				for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
					if err := clock.Set(lines.Text(), os.Stdout); err != nil {
						panic(err)
					}
				}
			}()
			return err
		})
	}
	troupe.Main("shop", troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Settings: &settings, Flags: flags}, s.setup)
}
