// Command workers is the service with which a test counts the jobs that a rolling update loses.
// Every node both sends jobs and runs workers. The test builds this file with the newest release and
// with the working tree, so it may use only the API of the release.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// version is set by the linker.
var version = "0.0.1"

// jobTime is the duration of a job. Each node has two workers, and so runs 20 jobs per second.
const jobTime = 100 * time.Millisecond

// Job is a job with a number that is unique in the cluster.
type Job struct{ ID int }

// service holds the state of one node. It is also the Receiver that all of the node's worker actors
// share.
type service struct {
	resultsPath string
	results     *os.File // file to which every node appends one line per job
	// closed simulates a client that jobs depend on. It is set in the shutdown phase service-stop,
	// and jobs that finish afterwards count as failed.
	closed atomic.Bool
	// hurries makes jobs skip their sleep, so that the final backlog drains quickly.
	hurries atomic.Bool
}

func main() {
	var s service
	var settings troupe.Settings
	settings.Cluster.AppVersion = version
	troupe.Main("workers", troupe.Options{
		Settings: &settings,
		Flags:    func(flags *flag.FlagSet) { flags.StringVar(&s.resultsPath, "results", "", "`file` for the results") },
	}, s.setup)
}

// Receive runs a job, and records whether it has succeeded.
func (s *service) Receive(ctx *actor.Context, job Job) {
	if !s.hurries.Load() {
		time.Sleep(jobTime)
	}
	if _, err := fmt.Fprintln(s.results, job.ID, !s.closed.Load(), version); err != nil {
		ctx.Fail(err)
	}
}

func (s *service) setup(n *troupe.Node) (err error) {
	s.results, err = os.OpenFile(s.resultsPath, os.O_WRONLY|os.O_APPEND, 0)
	errType := n.Register(troupe.Named[Job]("workers.Job.v1"))
	errTask := n.System().OnStop(actor.PhaseServiceStop, "close the client", func(context.Context) error {
		s.closed.Store(true)
		return nil
	})
	workers, errWorkers := troupe.Workers(n, "jobs", "", func() actor.Receiver[Job] { return s }, troupe.WorkersConfig{PerNode: 2})
	if err := errors.Join(err, errType, errTask, errWorkers); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /jobs/{first}/{count}", func(_ http.ResponseWriter, r *http.Request) {
		for i := range number(r, "count") {
			workers.Tell(Job{ID: number(r, "first") + i})
		}
	})
	mux.HandleFunc("POST /hurry", func(http.ResponseWriter, *http.Request) { s.hurries.Store(true) })
	mux.HandleFunc("POST /ready/{members}", func(w http.ResponseWriter, r *http.Request) {
		up := 0
		for _, m := range n.Cluster().Members() {
			if m.Status == membership.Up {
				up++
			}
		}
		if up != number(r, "members") || n.Ready() != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return n.Serve(mux)
}

func number(r *http.Request, name string) int {
	n, _ := strconv.Atoi(r.PathValue(name)) // the test sends only numbers
	return n
}
