package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/wire"
)

// Limits on the number of a node's declarations, the bytes in a kind or name, the number of
// settings in a list, and the bytes in one setting.
const (
	maxDeclarations = 256
	maxDeclared     = 128
	maxSettings     = 16
	maxSetting      = 1024
)

// declare implements clusteraccess.Handle.Declare.
func (c *Cluster) declare(d clusteraccess.Declaration) error {
	d.Must = append([]membership.Setting{{Key: "Role", Value: d.Role}}, d.Must...)
	if err := checkDeclaration(d); err != nil {
		return fmt.Errorf("declare %s: %w", titleOf(d), err)
	}
	if !d.Proxy && (d.Role == "" || slices.Contains(c.Config().Roles, d.Role)) {
		component.SetHostRole(c.System(), d.Kind, d.Name, d.Role)
	}
	c.daemon.Tell(declared{d})
	return nil
}

func checkDeclaration(d clusteraccess.Declaration) error {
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

// titleOf returns the component's kind and name, for errors and log messages.
func titleOf(d clusteraccess.Declaration) string { return fmt.Sprintf("%s %q", d.Kind, d.Name) }

func compareDeclarations(a, b clusteraccess.Declaration) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

func find(all []clusteraccess.Declaration, like clusteraccess.Declaration) (clusteraccess.Declaration, bool) {
	i, ok := slices.BinarySearchFunc(all, like, compareDeclarations)
	if !ok {
		return clusteraccess.Declaration{}, false
	}
	return all[i], true
}

// profile is the message that carries all declarations of one node to another node.
type profile struct {
	From membership.Node
	// Digest is the hash of the sender's declarations. Known is the hash of the receiver's
	// declarations as the sender last received them, or 0 if it has received none.
	Digest, Known uint64
	Declarations  []clusteraccess.Declaration // the sender's declarations, sorted by kind and name
}

// declared is the message with which [Cluster.declare] passes a declaration to the daemon.
type declared struct{ clusteraccess.Declaration }

func (m profile) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUint64(wire.AppendUint64(m.From.Append(b), m.Digest), m.Known)
	return appendDeclarations(b, m.Declarations), nil
}

func appendDeclarations(b []byte, all []clusteraccess.Declaration) []byte {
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
func digestOf(all []clusteraccess.Declaration) uint64 {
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
		d := clusteraccess.Declaration{Kind: r.String(), Name: r.String(), Role: r.String(), Everywhere: r.Bool(), Proxy: r.Bool()}
		d.Must, d.Should = readSettings(r), readSettings(r)
		if r.Err() != nil {
			return r.Err()
		}
		if checkDeclaration(d) != nil || len(d.Role) > maxDeclared || len(m.Declarations) > 0 && compareDeclarations(m.Declarations[len(m.Declarations)-1], d) >= 0 {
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
