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
	"github.com/troupe-go/troupe/internal/ops/platform"
	"github.com/troupe-go/troupe/internal/ops/timelimit"
)

// Config configures [Start]. Pod and Cost are required.
type Config struct {
	// Pod is the name of this pod. Kubernetes also gives it to the host, unless the pod uses
	// the network of its machine: see os.Hostname.
	Pod string
	// Cost returns what it costs to lose this node, such as how many shards it has. Pods with
	// a lower cost are removed first; a pod without one costs 0. It must not block.
	Cost func() int
	// Every is the time between two looks at the cost. Default 1 min. With a shorter time,
	// the annotation is less often out of date, and the Kubernetes API has more to do.
	Every time.Duration
	// Namespace is where the pod is. Default: that of the service account.
	Namespace string
	// API is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
	// container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
	API string
	// Account is the folder with the files token, ca.crt and namespace of the service
	// account. They are read for each request, because tokens expire. Default: where
	// Kubernetes mounts them.
	Account string
}

// Start keeps the annotation of this pod up to date until sys stops. It returns an error if a
// field is missing or the files of the service account are, and doesn't wait for the API.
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
	pid.Tell(look{}) // the annotation belongs to the pod, and may be that of an earlier process
	return nil
}

// retryFor is how long a write of the annotation is retried.
const retryFor = 30 * time.Second

// look makes the annotator compare the cost with the annotation.
type look struct{}

// annotator is the actor that writes the annotation.
type annotator struct {
	cfg     Config
	api     *platform.Kubernetes
	written int
	known   bool // the annotation says written; false at the start, and after a write whose outcome is unknown
	busy    bool // a request is under way
	failed  bool // so did the last one
}

func (a *annotator) PreStart(ctx *actor.Context) error {
	ctx.Every(cmp.Or(a.cfg.Every, time.Minute), look{})
	return nil
}

func (a *annotator) PostStop(*actor.Context) { a.api.Close() }

func (a *annotator) Receive(ctx *actor.Context) {
	if _, ok := ctx.Message().(look); !ok {
		ctx.Unhandled()
		return
	}
	cost := min(max(a.cfg.Cost(), math.MinInt32), math.MaxInt32) // the range of the annotation
	if a.busy || a.known && cost == a.written {
		return
	}
	a.busy = true
	clock := ctx.System().Clock()
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, a.write(timelimit.With(ctx, clock.Now, retryFor), cost)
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
