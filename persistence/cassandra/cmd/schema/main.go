// Schema prints the statements that create the tables of a Troupe journal in a keyspace of
// Cassandra. Run it in the module of the service, so that it has the service's version:
//
//	go run github.com/troupe-go/troupe/persistence/cassandra/cmd/schema shop > shop.cql
//	cqlsh -f shop.cql
package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/troupe-go/troupe/persistence/cassandra"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) (status int) {
	if len(args) != 1 || strings.HasPrefix(args[0], "-") {
		fmt.Fprintln(stderr, "usage: schema KEYSPACE\nPrints the CQL that creates the tables of a Troupe journal.")
		return 2
	}
	script, err := cassandra.Schema(args[0])
	if err == nil {
		_, err = io.WriteString(stdout, script)
	}
	if err != nil {
		fmt.Fprintln(stderr, "schema:", err)
		return 1
	}
	return 0
}
