// Command dbos runs the throughput workload of benchmarks/saga on DBOS Transact, and prints its
// figures as JSON.
//
// It is a module of its own outside go.work, because DBOS requires newer versions of dependencies
// that Troupe's modules share. It uses only PostgreSQL: no DBOS service is configured.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// order is the state of a saga, as in benchmarks/saga.
type order struct {
	Item         string
	Price, Steps int
}

func checkout(ctx dbos.Context, o order) (_ order, err error) {
	for _, name := range []string{"reserve", "charge", "ship"} {
		o, err = dbos.RunAsStep(ctx, func(context.Context) (order, error) {
			next := o
			next.Steps++
			return next, nil
		}, dbos.WithStepName(name))
		if err != nil {
			break
		}
	}
	return o, err
}

func main() {
	sagas := flag.Int("sagas", 1000, "sagas that are measured, after a tenth as many for warm-up")
	callers := flag.Int("callers", 1, "goroutines that each run one saga at a time")
	flag.Parse()
	if err := run(os.Getenv("DATABASE_URL"), *sagas, *callers); err != nil {
		fmt.Fprintln(os.Stderr, "dbos:", err)
		os.Exit(1)
	}
}

func run(url string, sagas, callers int) (err error) {
	quiet := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	ctx, err := dbos.NewContext(context.Background(), dbos.Config{AppName: "shop", DatabaseURL: url, Logger: quiet})
	if err != nil {
		return err
	}
	dbos.RegisterWorkflow(ctx, checkout)
	if err := dbos.Launch(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dbos.Shutdown(ctx, 10*time.Second)) }()
	if err := runAll(ctx, "warm-", sagas/10, callers); err != nil {
		return err
	}
	start := time.Now()
	if err := runAll(ctx, "order-", sagas, callers); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]float64{"": float64(sagas) / time.Since(start).Seconds()})
}

func runAll(ctx dbos.Context, prefix string, sagas, callers int) error {
	var next atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, callers)
	for c := range callers {
		all.Go(func() {
			for i := int(next.Add(1)); i <= sagas && errs[c] == nil; i = int(next.Add(1)) {
				errs[c] = runOne(ctx, prefix+strconv.Itoa(i), i)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func runOne(ctx dbos.Context, id string, price int) error {
	handle, err := dbos.RunWorkflow(ctx, checkout, order{Item: "piano", Price: price}, dbos.WithWorkflowID(id))
	if err != nil {
		return err
	}
	last, err := handle.GetResult()
	if err == nil && last.Steps != 3 {
		err = fmt.Errorf("saga %s has run %d steps; want 3", id, last.Steps)
	}
	return err
}
