package kubernetes

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

// These annotations store the parts of a lease record that don't fit the fields of a Kubernetes
// Lease: the version, and the exact TTL, which needn't be a whole number of seconds.
const (
	versionKey = "troupe/version"
	ttlKey     = "troupe/ttl"
)

// object is the JSON form of a coordination.k8s.io/v1.Lease. It includes metadata that other
// programs may have added, such as labels, so that a write preserves that metadata.
type object struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Metadata   metadata `json:"metadata"`
	Spec       spec     `json:"spec"`

	record lease.Record
}

type metadata struct {
	Name string `json:"name"`
	// UID makes a write fail if the object was deleted. Otherwise, the API would create it.
	UID             string            `json:"uid,omitempty"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Labels          map[string]string `json:"labels,omitempty"`
	Annotations     map[string]string `json:"annotations,omitempty"`
	Finalizers      []string          `json:"finalizers,omitempty"`
	OwnerReferences json.RawMessage   `json:"ownerReferences,omitempty"`
}

type spec struct {
	HolderIdentity       string `json:"holderIdentity,omitempty"`
	LeaseDurationSeconds int32  `json:"leaseDurationSeconds,omitempty"`
	LeaseTransitions     int32  `json:"leaseTransitions"`
}

func newObject(name string) object {
	return object{APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Metadata: metadata{Name: name}}
}

func (o object) with(r lease.Record) (object, error) {
	if r.Token > math.MaxInt32 {
		return object{}, fmt.Errorf("token %d: Kubernetes keeps tokens up to %d", r.Token, math.MaxInt32)
	}
	annotations := maps.Clone(o.Metadata.Annotations)
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[versionKey], annotations[ttlKey] = strconv.FormatUint(r.Version, 10), r.TTL.String()
	o.Metadata.Annotations, o.record = annotations, r
	seconds := (r.TTL + time.Second - 1) / time.Second
	o.Spec = spec{HolderIdentity: r.Owner, LeaseTransitions: int32(r.Token), LeaseDurationSeconds: int32(min(max(seconds, 1), math.MaxInt32))}
	return o, nil
}

// parse fills o.record from the object's annotations and spec. It returns an error if the object
// wasn't written by this package or is damaged.
func (o *object) parse() error {
	version, err := strconv.ParseUint(o.Metadata.Annotations[versionKey], 10, 64)
	if err != nil || version == 0 {
		return fmt.Errorf("object %s belongs to another program: choose another Prefix", o.Metadata.Name)
	}
	ttl, err := time.ParseDuration(o.Metadata.Annotations[ttlKey])
	if err != nil {
		return fmt.Errorf("object %s has a damaged annotation %s: %w", o.Metadata.Name, ttlKey, err)
	}
	o.record = lease.Record{Version: version, Owner: o.Spec.HolderIdentity, Token: lease.Token(max(o.Spec.LeaseTransitions, 0)), TTL: ttl}
	return nil
}

const maxPrefix = 100

var (
	prefix    = regexp.MustCompile(`^[a-z0-9][-a-z0-9]*$`)
	subdomain = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
	unfit     = regexp.MustCompile(`[^a-z0-9]`)
)

func validPrefix(text string) bool { return len(text) <= maxPrefix && prefix.MatchString(text) }

// objectName returns the name of the Kubernetes object for the named lease. Kubernetes allows fewer
// characters than package lease, so invalid characters are replaced, and a hash is then appended to
// keep the name unique.
func (s *Store) objectName(name string) string {
	if full := s.prefix + name; subdomain.MatchString(full) {
		return full
	}
	hash := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s%s-%x", s.prefix, unfit.ReplaceAllString(strings.ToLower(name), "-"), hash[:8])
}
