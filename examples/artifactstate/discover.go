package main

import (
	"errors"
	"flag"
	"net"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
)

// contactPort is the port on which a node answers the bootstrap probes of nodes that are looking
// for the cluster.
const contactPort = 8558

// discovery configures how a node finds the others if it has no seeds.
type discovery struct {
	places   []string // values of the -discover flags
	sources  []bootstrap.Discovery
	required int
	// pod is the name of this node's Kubernetes pod. If it is set, the node publishes the pod's
	// deletion cost.
	pod string
}

func (d *discovery) define(flags *flag.FlagSet) {
	flags.Func("discover",
		"instead of -seeds, where to find the other nodes: pods:NAMESPACE/LABELS asks the Kubernetes API, dns:NAME the name servers;\n"+
			"given several times, the next one is asked when the one before finds nothing", d.add)
	flags.StringVar(&d.pod, "pod", "", "name of this pod: Kubernetes then prefers to remove the pods with the fewest shards")
	flags.IntVar(&d.required, "required", 2,
		"with -discover: how many nodes must have found each other before they form a cluster; more than half of all")
}

// add parses place, the value of one -discover flag, and appends it to the discovery sources.
func (d *discovery) add(place string) error {
	kind, where, _ := strings.Cut(place, ":")
	switch namespace, labels, _ := strings.Cut(where, "/"); {
	case kind == "dns" && where != "":
		d.sources = append(d.sources, bootstrap.DNS{Name: where, Port: contactPort})
	case kind == "pods" && namespace != "" && !strings.Contains(namespace, ".") && labels != "":
		d.sources = append(d.sources, bootstrap.Kubernetes{Namespace: namespace, Selector: labels, Port: contactPort})
	default:
		return errors.New("write pods:NAMESPACE/LABELS or dns:NAME")
	}
	d.places = append(d.places, place)
	return nil
}

// settings returns the bootstrap configuration for a node whose cluster address is listen, or nil
// if -discover wasn't given.
func (d *discovery) settings(listen string) cluster.Bootstrapper {
	if len(d.sources) == 0 {
		return nil
	}
	host, _, _ := net.SplitHostPort(listen) // options.addresses has validated listen
	return bootstrap.Config{
		Discovery: bootstrap.FirstOf(d.sources...), Required: d.required,
		Listen: net.JoinHostPort(host, strconv.Itoa(contactPort)),
	}
}
