package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Kubernetes finds contact points by asking the Kubernetes API, either for the pods with
// some labels or for the pods of a service. Both include pods that aren't ready yet.
type Kubernetes struct {
	// Selector chooses pods by their labels, such as "app=shop". The pod's service account
	// needs the right to list pods.
	Selector string
	// Service chooses the pods of a service, instead of Selector. They are found through its
	// EndpointSlices, which the service account needs the right to list. They show less than
	// the pods themselves, only addresses.
	Service string
	// Port is the port of the contact points. Default 8558.
	Port uint16
	// Namespace is the namespace of the pods. Default: the namespace of this pod.
	Namespace string
	// API is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
	// container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
	API string
	// Account is the folder with the files token, ca.crt and namespace of the service
	// account. They are read for each lookup, because tokens expire. Default: where
	// Kubernetes mounts them.
	Account string
}

// ContactPoints returns one contact point for each pod that has an address and hasn't ended.
// That includes terminating pods: they run until their grace period is over, or for longer if
// Kubernetes has lost contact with their machine, and their nodes may be in a cluster.
func (k Kubernetes) ContactPoints(ctx context.Context) ([]string, error) {
	api := &platform.Kubernetes{API: k.API, Account: k.Account, Namespace: k.Namespace}
	defer api.Close()
	var found []string
	var err error
	switch {
	case k.Selector != "" && k.Service != "":
		err = errors.New("Selector and Service are set: choose one")
	case k.Selector != "":
		found, err = podsOf(ctx, api, k.Selector)
	case k.Service != "":
		found, err = endpointsOf(ctx, api, k.Service)
	default:
		err = errors.New("Selector is missing, or Service: without them, all pods would be contact points")
	}
	if err != nil {
		return nil, fmt.Errorf("kubernetes: %w", err)
	}
	for i, ip := range found {
		found[i] = net.JoinHostPort(ip, strconv.Itoa(int(cmp.Or(k.Port, 8558))))
	}
	return found, nil
}

// pod is the part of a v1.Pod that matters here.
type pod struct {
	Status struct {
		Phase string `json:"phase"`
		PodIP string `json:"podIP"`
	} `json:"status"`
}

// isRunning reports whether a node may answer in the pod, now or soon.
func (p pod) isRunning() bool {
	return p.Status.PodIP != "" && p.Status.Phase != "Succeeded" && p.Status.Phase != "Failed"
}

// podsOf returns the addresses of the pods that a selector chooses.
func podsOf(ctx context.Context, api *platform.Kubernetes, selector string) ([]string, error) {
	pods, err := list[pod](ctx, api, "api/v1", "pods", selector)
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	var all []string
	for _, p := range pods {
		if p.isRunning() {
			all = append(all, p.Status.PodIP)
		}
	}
	return all, nil
}

// endpointSlice is the part of a discovery.k8s.io/v1.EndpointSlice that matters here.
type endpointSlice struct {
	AddressType string `json:"addressType"`
	Endpoints   []struct {
		Addresses []string `json:"addresses"`
	} `json:"endpoints"`
}

// endpointsOf returns the addresses of the pods of a service. If the service has addresses
// of both kinds, each pod is in a slice of IPv4 and in one of IPv6. Only IPv4 counts then: a
// pod must not look like two, of which one may never answer.
func endpointsOf(ctx context.Context, api *platform.Kubernetes, service string) ([]string, error) {
	found, err := list[endpointSlice](ctx, api, "apis/discovery.k8s.io/v1", "endpointslices", "kubernetes.io/service-name="+service)
	if err != nil {
		return nil, fmt.Errorf("list endpointslices: %w", err)
	}
	var v4, v6 []string
	for _, s := range found {
		for _, e := range s.Endpoints {
			switch {
			case len(e.Addresses) == 0:
			case s.AddressType == "IPv4":
				v4 = append(v4, e.Addresses[0]) // the others lead to the same pod
			case s.AddressType == "IPv6":
				v6 = append(v6, e.Addresses[0])
			}
		}
	}
	if len(v4) == 0 {
		v4 = v6
	}
	slices.Sort(v4)
	return slices.Compact(v4), nil // while slices change, a pod can be in two
}

// pageItems is how many objects the API returns at once.
const pageItems = "500"

// list returns all objects of a kind that a selector chooses.
func list[T any](ctx context.Context, api *platform.Kubernetes, group, kind, selector string) ([]T, error) {
	query := url.Values{"labelSelector": {selector}, "limit": {pageItems}}
	var all []T
	for {
		var page struct {
			Metadata struct {
				Continue string `json:"continue"`
			} `json:"metadata"`
			Items []T `json:"items"`
		}
		if err := api.Do(ctx, http.MethodGet, group, kind+"?"+query.Encode(), nil, &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if page.Metadata.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Metadata.Continue)
	}
}
