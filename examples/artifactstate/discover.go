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

// contactPort is where nodes answer others that look for their cluster.
const contactPort = 8558

// discovery configures how a node finds the others if it has no seeds.
type discovery struct {
	places   []string // as given on the command line
	sources  []bootstrap.Discovery
	required int
	pod      string // the name of this pod, if Kubernetes is to know what it costs to remove it
}

func (d *discovery) define(flags *flag.FlagSet) {
	flags.Func("discover",
		"instead of -seeds, where to find the other nodes: pods:NAMESPACE/LABELS asks the Kubernetes API, dns:NAME the name servers;\n"+
			"given several times, the next one is asked when the one before finds nothing", d.add)
	flags.StringVar(&d.pod, "pod", "", "name of this pod: Kubernetes then removes pods with few entities first")
	flags.IntVar(&d.required, "required", 2,
		"with -discover: how many nodes must have found each other before they form a cluster; more than half of all")
}

// add adds a place to look in.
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

// settings returns the configuration for a node that listens on the given address, or nil
// if it has seeds.
func (d *discovery) settings(listen string) cluster.Bootstrapper {
	if len(d.sources) == 0 {
		return nil
	}
	host, _, _ := net.SplitHostPort(listen) // options.addresses has checked it
	return bootstrap.Config{
		Discovery: bootstrap.FirstOf(d.sources...), Required: d.required,
		Listen: net.JoinHostPort(host, strconv.Itoa(contactPort)),
	}
}
