// Command bank moves money between accounts while it kills the processes that keep them,
// and then checks that nothing was lost or counted twice.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/examples/internal/database"
)

func main() {
	var d drill
	flag.IntVar(&d.accounts, "accounts", 100, "how many accounts there are")
	flag.IntVar(&d.tellers, "tellers", 8, "how many tellers give orders at the same time")
	flag.IntVar(&d.kills, "kills", 5, "how many processes are killed")
	seed := flag.String("join", "", "keep accounts, and join the cluster at this address; the bank starts its processes with this flag")
	flag.StringVar(&d.data, "data", "", "the URL of an empty PostgreSQL database for the accounts: postgres://…; empty: a temporary file")
	flag.Parse()

	var err error
	if *seed != "" {
		err = keep(*seed, d.data)
	} else {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		err = d.run(ctx, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bank:", err)
		os.Exit(1)
	}
}

// keep keeps accounts until standard input ends: the process that started this one has ended,
// or has closed it.
func keep(seed, data string) error {
	signal.Ignore(os.Interrupt) // the terminal sends it to all processes
	s, err := database.Open(context.Background(), data)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // after the accounts that use it
	n, err := open(cluster.Config{Listen: "127.0.0.1:0", Seeds: []string{seed}, Roles: []string{roleAccounts}}, s, logger(os.Stderr))
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		n.sys.BeginStop("the bank closes")
	}()
	<-n.cl.Done()
	err = n.sys.Stop(context.Background())
	if cause := n.cl.Err(); !errors.Is(cause, cluster.ErrLeft) {
		return errors.Join(cause, err)
	}
	return err
}

func logger(to io.Writer) *slog.Logger {
	return slog.New(slog.NewJSONHandler(to, &slog.HandlerOptions{Level: slog.LevelDebug})).With("pid", os.Getpid())
}
