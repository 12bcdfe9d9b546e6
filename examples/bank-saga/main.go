// Command bank-saga transfers money between stored accounts while it kills the process that
// does so, and then counts the money.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/examples/internal/database"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

const accounts, transfers, kills = 10, 1000, 5

func main() {
	data := flag.String("data", "", "file for the accounts, or the URL of a PostgreSQL database: postgres://…; empty: a temporary file")
	once := flag.Bool("once", false, "be the bank; the command starts it so")
	flag.Parse()
	run := drill
	if *once {
		run = open
	}
	if err := run(*data); err != nil {
		fmt.Fprintln(os.Stderr, "bank-saga:", err)
		os.Exit(1)
	}
}

// drill starts the bank and kills it, several times, and then lets it finish.
func drill(data string) error {
	if data == "" {
		dir, err := os.MkdirTemp("", "bank-saga")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		data = filepath.Join(dir, "bank.db")
	}
	for n := 1; ; n++ {
		bank := exec.Command(os.Args[0], "-data", data, "-once")
		bank.Stdout, bank.Stderr = os.Stdout, os.Stderr
		if err := bank.Start(); err != nil || n > kills {
			return errors.Join(err, bank.Wait())
		}
		time.Sleep(time.Duration(100+rand.IntN(200)) * time.Millisecond)
		_ = bank.Process.Kill() // it may have finished
		fmt.Println("the bank:", bank.Wait())
	}
}

// open runs the bank until all transfers are over, and counts the money.
func open(data string) error {
	ctx := context.Background()
	registry := codec.NewRegistry()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if err := codec.Register[Changed](registry, "bank.Changed.v1"); err != nil {
		return err
	}
	db, err := database.Open(ctx, data)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // after the actors that use it
	sys, err := actor.NewSystem("bank", actor.Config{Registry: registry, Logger: log})
	if err != nil {
		return err
	}
	defer func() { _ = sys.Stop(ctx) }()
	var all Bank
	for i := range all {
		if all[i], err = spawn(sys, db, fmt.Sprint("account-", i)); err != nil {
			return err
		}
	}
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"}) // a cluster of one
	if err != nil {
		return err
	}
	sagas, err := saga.Start(cl, saga.Config[Transfer]{Name: "transfer", Steps: all.steps(), Journal: db.Journal, Reminders: &reminder.SQL{DB: db.Tables}})
	if err != nil {
		return err
	}
	if err := transfer(ctx, sagas); err != nil {
		return err
	}
	sum := 0
	for _, account := range all {
		balance, err := actor.Call(ctx, account, Change{})
		if err != nil {
			return err
		}
		sum += balance
	}
	fmt.Printf("%d transfers are over, and %d accounts have %d together\n", transfers, accounts, sum)
	return nil
}

// transfer orders the same transfers after every start, and waits until they are over.
func transfer(ctx context.Context, sagas *saga.Sagas[Transfer]) error {
	var all sync.WaitGroup
	errs := make([]error, transfers)
	for i := range transfers {
		random := rand.New(rand.NewPCG(uint64(i), 0))
		t := Transfer{From: random.IntN(accounts), To: random.IntN(accounts), Amount: 1 + random.IntN(50)}
		all.Go(func() {
			if _, err := sagas.Run(ctx, fmt.Sprint(i), t); !errors.Is(err, saga.ErrCompensated) {
				errs[i] = err
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// spawn starts an account that comes back after a failure of its store.
func spawn(sys *actor.System, journal persistence.Journal, id string) (actor.Ref[Change], error) {
	return actor.SpawnTyped(sys, id, func() actor.Receiver[Change] {
		return persistence.New(Account{}, persistence.Config[Funds]{ID: id, Journal: journal})
	}, actor.Supervise{Backoff: actor.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}})
}
