package podcost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Config configures [Start]. Pod and Cost are required.
type Config struct {
	// Pod is the name of this pod. It equals os.Hostname, unless the pod uses the host network.
	Pod string
	// Cost returns the cost of losing this node, such as the number of its shards. Pods with a
	// lower cost are removed first, and a pod without the annotation has the cost 0. Cost must not
	// block.
	Cost func() int
	// Every is the interval at which Cost is called and the annotation is updated. Default 1 min. A
	// shorter interval keeps the annotation more current, but puts more load on the Kubernetes API.
	Every time.Duration
	// Namespace is the Kubernetes namespace of the pod. Default: that of the service account.
	Namespace string
	// API is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
	// container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
	API string
	// Account is the folder with the files token, ca.crt and namespace of the service
	// account. They are read for each request, because tokens expire. Default: where
	// Kubernetes mounts them.
	Account string
}

// Start keeps this pod's deletion cost annotation up to date in the background, until sys stops. It
// returns an error if a required field of cfg or the files of the service account are missing. It
// doesn't wait for the Kubernetes API.
func Start(sys *actor.System, cfg Config) error {
	if cfg.Pod == "" || cfg.Cost == nil || cfg.Every < 0 {
		return errors.New("pod deletion cost: set Pod and Cost, and no negative time in Every")
	}
	api := &platform.Kubernetes{API: cfg.API, Account: cfg.Account, Namespace: cfg.Namespace}
	if err := api.Check(); err != nil {
		return fmt.Errorf("pod deletion cost: %w", err)
	}
	pid, err := sys.Spawn("pod-deletion-cost", func() actor.Actor { return &annotator{cfg: cfg, api: api} })
	if err != nil {
		return err
	}
	pid.Tell(refresh{}) // write at once: the pod may still have an earlier process's annotation
	return nil
}

// retryFor is how long a write of the annotation is retried.
const retryFor = 30 * time.Second

// refresh tells the annotator to compute the cost, and to update the pod's annotation if the cost
// has changed.
type refresh struct{}

// annotator is the actor that periodically computes this pod's deletion cost, and writes it to the
// pod's Kubernetes annotation when it has changed.
type annotator struct {
	cfg     Config
	api     *platform.Kubernetes
	written int
	// known is true if the pod's deletion cost annotation is known to hold the last value written.
	// It is false at the start and after a failed write.
	known  bool
	busy   bool // whether a write of the annotation is in progress
	failed bool // whether the last write failed; suppresses repeated warnings
}

func (a *annotator) PreStart(ctx *actor.Context) error {
	ctx.Every(cmp.Or(a.cfg.Every, time.Minute), refresh{})
	return nil
}

func (a *annotator) PostStop(*actor.Context) { a.api.Close() }

func (a *annotator) Receive(ctx *actor.Context) {
	if _, ok := ctx.Message().(refresh); !ok {
		ctx.Unhandled()
		return
	}
	cost := min(max(a.cfg.Cost(), math.MinInt32), math.MaxInt32) // the annotation must fit an int32
	if a.busy || a.known && cost == a.written {
		return
	}
	a.busy = true
	clock := ctx.System().Clock()
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, a.write(ending.WithTimeLimit(ctx, clock.Now, retryFor), cost)
	}, func(_ struct{}, err error) {
		a.busy, a.known = false, err == nil
		if err != nil {
			if !a.failed {
				ctx.Log().Warn().Err(err).Msg("can't update the pod's deletion cost; retrying")
			}
			a.failed = true
			return
		}
		a.written, a.failed = cost, false
	})
}

func (a *annotator) write(ctx context.Context, cost int) error {
	patch := map[string]any{"metadata": map[string]any{"annotations": map[string]string{
		"controller.kubernetes.io/pod-deletion-cost": strconv.Itoa(cost),
	}}}
	var pod struct{}
	return a.api.Do(ctx, http.MethodPatch, "api/v1", "pods/"+url.PathEscape(a.cfg.Pod), patch, &pod)
}
