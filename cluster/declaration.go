package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Declaration says how this node has started a component that works together with its
// counterparts on other nodes. Nodes compare their declarations; see [Cluster.Declare].
type Declaration struct {
	// Kind and Name identify the component, such as "singleton" and "clerk": 1 to 128
	// bytes each.
	Kind, Name string
	// Role is the role of the nodes that run the component; "" means all nodes. A role
	// that no member has is logged.
	Role string
	// Everywhere says that every node with the role must start the component.
	Everywhere bool
	// Proxy says that this node never runs the component, whatever its roles: it only
	// sends to it.
	Proxy bool
	// Must are the settings that have to be the same on all nodes for the component to
	// work, Should those that ought to be the same. At most 15 each, of at most 1024
	// bytes.
	Must, Should []membership.Setting
}

// Limits on what a node may declare.
const (
	maxDeclarations = 256
	maxDeclared     = 128
	maxSettings     = 16
	maxSetting      = 1024
)

// Declare compares a component of this node with its counterparts on the nodes that
// monitor each other, at most nine in each direction. Role and settings must be the same;
// with Everywhere, all nodes with the role must have the component; and at least one
// member must have the role.
//
// A difference that lasts for some seconds is logged on both nodes, once per change, with
// the remedy. A different role, or a different setting in Must, also makes [Cluster.Ready]
// fail on the node in the minority, or on the younger of two. A missing component or an empty
// role doesn't, because a rolling update or scaling can explain both.
//
// A declaration can't be withdrawn, but one with the same kind and name replaces it.
func (c *Cluster) Declare(d Declaration) error {
	d.Must = append([]membership.Setting{{Key: "Role", Value: d.Role}}, d.Must...)
	if err := d.check(); err != nil {
		return fmt.Errorf("declare %s: %w", d.title(), err)
	}
	c.daemon.Tell(declared{d})
	return nil
}

func (d Declaration) check() error {
	var errs []error
	for _, s := range []string{d.Kind, d.Name} {
		if s == "" || len(s) > maxDeclared {
			errs = append(errs, fmt.Errorf("%q: want 1 to %d bytes", s, maxDeclared))
		}
	}
	for _, list := range [][]membership.Setting{d.Must, d.Should} {
		if len(list) > maxSettings {
			errs = append(errs, fmt.Errorf("%d settings: at most %d are allowed", len(list), maxSettings))
		}
		for _, s := range list {
			if s.Key == "" || len(s.Key)+len(s.Value) > maxSetting {
				errs = append(errs, fmt.Errorf("setting %q: want a key, and at most %d bytes", s.Key, maxSetting))
			}
		}
	}
	return errors.Join(errs...)
}

// title names the component in a message.
func (d Declaration) title() string { return fmt.Sprintf("%s %q", d.Kind, d.Name) }

func compareDeclarations(a, b Declaration) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

func find(all []Declaration, like Declaration) (Declaration, bool) {
	i, ok := slices.BinarySearchFunc(all, like, compareDeclarations)
	if !ok {
		return Declaration{}, false
	}
	return all[i], true
}

// profile has the declarations of a node.
type profile struct {
	From membership.Node
	// Digest is the digest of the sender's declarations, and Known the digest of the
	// receiver's declarations that the sender has; 0 if it has none.
	Digest, Known uint64
	Declarations  []Declaration // sorted
}

// declared takes a declaration to the daemon.
type declared struct{ Declaration }

func (m profile) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUint64(wire.AppendUint64(m.From.Append(b), m.Digest), m.Known)
	return appendDeclarations(b, m.Declarations), nil
}

func appendDeclarations(b []byte, all []Declaration) []byte {
	b = wire.AppendUvarint(b, uint64(len(all)))
	for _, d := range all {
		b = wire.AppendString(wire.AppendString(wire.AppendString(b, d.Kind), d.Name), d.Role)
		b = wire.AppendBool(wire.AppendBool(b, d.Everywhere), d.Proxy)
		for _, list := range [][]membership.Setting{d.Must, d.Should} {
			b = wire.AppendUvarint(b, uint64(len(list)))
			for _, s := range list {
				b = wire.AppendString(wire.AppendString(b, s.Key), s.Value)
			}
		}
	}
	return b
}

// digestOf returns the digest of declarations. It is never 0, which means unknown.
func digestOf(all []Declaration) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(appendDeclarations(nil, all)) // writing to a hash never fails
	return max(h.Sum64(), 1)
}

func (m *profile) DecodeWire(_ codec.Scope, b []byte) error {
	from, rest, err := membership.DecodeNode(b)
	if err != nil {
		return err
	}
	r := wire.NewReader(rest)
	*m = profile{From: from, Digest: r.Uint64(), Known: r.Uint64()}
	n := r.Count(7)
	if n > maxDeclarations {
		r.Fail("%d declarations, at most %d are allowed", n, maxDeclarations)
	}
	for range n {
		d := Declaration{Kind: r.String(), Name: r.String(), Role: r.String(), Everywhere: r.Bool(), Proxy: r.Bool()}
		d.Must, d.Should = readSettings(r), readSettings(r)
		if r.Err() != nil {
			return r.Err()
		}
		if d.check() != nil || len(d.Role) > maxDeclared || len(m.Declarations) > 0 && compareDeclarations(m.Declarations[len(m.Declarations)-1], d) >= 0 {
			r.Fail("declaration %.64q %.64q out of bounds or of order", d.Kind, d.Name)
			return r.Err()
		}
		m.Declarations = append(m.Declarations, d)
	}
	return r.Err()
}

func readSettings(r *wire.Reader) (list []membership.Setting) {
	n := r.Count(2)
	if n > maxSettings {
		r.Fail("%d settings, at most %d are allowed", n, maxSettings)
		return nil
	}
	for range n {
		list = append(list, membership.Setting{Key: r.String(), Value: r.String()})
	}
	return list
}
