package cassandra_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
)

// Add the driver to Options.Drivers, and start the service with -data cassandra://host1,host2/shop.
func Example() {
	troupe.Main("shop", troupe.Options{Drivers: []persistence.Driver{cassandra.Driver{}}}, func(*troupe.Node) error { return nil })
}

func ExampleOpen() {
	ctx := context.Background()
	store, err := cassandra.Open(ctx, "cassandra://shop@db1,db2/shop?password_file=/run/secrets/password&tls_ca=/run/secrets/ca.pem", cassandra.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()

	owner := actor.Epoch{Cluster: 1, Node: 1, Count: 1} // normally provided by sharding
	err = store.Append(ctx, "cart/ada", owner, []persistence.Event{{Seq: 1, Name: "shop.Added.v1", Payload: []byte("apples")}})
	if err != nil {
		fmt.Println(err)
	}
}

// Here the Cassandra servers advertise private addresses. An address translator maps each of them
// to a separate port on a network gateway that the service can reach.
func ExampleConfig_cluster() {
	gateway := net.ParseIP(os.Getenv("GATEWAY"))
	driver := cassandra.Driver{Config: cassandra.Config{Cluster: func(c *gocql.ClusterConfig) {
		c.AddressTranslator = gocql.AddressTranslatorFunc(func(private net.IP, _ int) (net.IP, int) {
			return gateway, 9000 + int(private[len(private)-1])
		})
	}}}
	troupe.Main("shop", troupe.Options{Drivers: []persistence.Driver{driver}}, func(*troupe.Node) error { return nil })
}

func ExampleSchema() {
	script, err := cassandra.Schema("shop")
	if err != nil {
		fmt.Println(err)
		return
	}
	for line := range strings.Lines(script) {
		if strings.Contains(line, "troupe_history") {
			fmt.Print(line)
		}
	}
	// Output: CREATE TABLE IF NOT EXISTS "shop".troupe_history (
}
