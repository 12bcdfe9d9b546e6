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

// Kubernetes finds contact points through the Kubernetes API. It lists either the pods that match a
// label selector, or the pods of a service. Both lists include pods that aren't ready yet.
type Kubernetes struct {
	// Selector selects pods by their labels, such as "app=shop". The pod's service account needs
	// permission to list pods.
	Selector string
	// Service selects the pods of the named Kubernetes service, as an alternative to Selector. The
	// service account needs permission to list EndpointSlices. That permission exposes only
	// addresses, and so is narrower than the permission to list pods.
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

// ContactPoints returns one contact point for each pod that has an IP address and hasn't finished.
// That includes terminating pods, because their Troupe nodes may still be in a cluster: such a pod
// runs until its grace period is over, or for longer if Kubernetes has lost contact with its
// machine.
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

// isRunning reports whether the pod has an IP address and hasn't finished, so that a node in it may
// answer probes now or soon.
func (p pod) isRunning() bool {
	return p.Status.PodIP != "" && p.Status.Phase != "Succeeded" && p.Status.Phase != "Failed"
}

// podsOf returns the IP addresses of the running pods that match the label selector.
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

// endpointsOf returns the IP addresses of the pods of a service. In a dual-stack service, each pod
// appears in both an IPv4 and an IPv6 EndpointSlice. Only the IPv4 addresses are returned then.
// Otherwise each pod would be two contact points, one of which might never answer.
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
				v4 = append(v4, e.Addresses[0]) // further addresses lead to the same pod
			case s.AddressType == "IPv6":
				v6 = append(v6, e.Addresses[0])
			}
		}
	}
	if len(v4) == 0 {
		v4 = v6
	}
	slices.Sort(v4)
	return slices.Compact(v4), nil // during an update, a pod can be in two EndpointSlices
}

// pageItems is the page size that list requests from the Kubernetes API.
const pageItems = "500"

// list returns all Kubernetes objects of the given kind that match the label selector. It fetches
// them page by page.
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
