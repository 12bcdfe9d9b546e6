package config

import (
	"crypto/tls"
	"maps"
	"os"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
	"github.com/troupe-go/troupe/cluster/lease/kubernetes"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// form is a way to write a value whose type isn't plain data, such as an interface.
type form struct {
	name    string       // by which it is chosen if the type has several forms
	about   string       // for the reference; empty: the comment of the type says enough
	written reflect.Type // what is written
	pointer bool         // the value is the pointer to what is written, not that itself
	// make makes the value from a pointer to what is written. Default nil: it is the value.
	make func(*decoder, any) (any, error)
}

// begin returns a pointer to what is written. It has what the program has chosen already, if that
// has the same form.
func (f form) begin(to reflect.Value) reflect.Value {
	written := reflect.New(f.written)
	if f.make != nil || to.IsNil() {
		return written
	}
	switch had := to.Elem(); had.Type() {
	case f.written:
		written.Elem().Set(had)
	case written.Type():
		return had
	}
	return written
}

// end returns the value, given a pointer to what is written.
func (f form) end(d *decoder, written reflect.Value) (any, error) {
	switch {
	case f.make != nil:
		return f.make(d, written.Interface())
	case f.pointer:
		return written.Interface(), nil
	}
	return written.Elem().Interface(), nil
}

// itself is the form of a value that is written with its own fields.
func itself[T any]() form {
	t := reflect.TypeFor[T]()
	return form{name: setting.Key(t.Name()), written: t}
}

// pointed is itself for values that are used by pointer.
func pointed[T any]() form {
	f := itself[T]()
	f.pointer = true
	return f
}

// made is the form of a value that is made from something else.
func made[W, T any](name, about string, make func(W) (T, error)) form {
	return form{name: name, about: about, written: reflect.TypeFor[W](), make: func(_ *decoder, w any) (any, error) { return make(*w.(*W)) }}
}

// firstOf never fails; forms need an error.
func firstOf(all []bootstrap.Discovery) (bootstrap.Discovery, error) {
	return bootstrap.FirstOf(all...), nil
}

// Form is a further way to write a value in a file. See [As].
type Form struct {
	of   reflect.Type
	form form
}

// As returns a form for values of type T, which is mostly an interface: a strategy of your own, or a
// store that this package doesn't import. The file has the fields of a W below the name, and
// [Load] calls make with them. This makes leases in PostgreSQL available as
// "cluster: {lease: {store: {postgres: {url: …}}}}":
//
//	config.Load("shop.yaml", &s, config.As("postgres", postgres.Database.Leases))
//
// A form with the name of another one of T replaces it. If T has only one form, its name is left out.
func As[W, T any](name string, make func(W) (T, error)) Form {
	return Form{reflect.TypeFor[T](), made(name, "", make)}
}

// catalog has the forms of the types that aren't plain data. With several forms, the value is a
// mapping whose only key is the name of one.
type catalog map[reflect.Type][]form

func (c catalog) with(more []Form) catalog {
	if len(more) == 0 {
		return c
	}
	c = maps.Clone(c)
	for _, m := range more {
		others := slices.DeleteFunc(slices.Clone(c[m.of]), func(f form) bool { return f.name == m.form.name })
		c[m.of] = append(others, m.form)
	}
	return c
}

// forms is what every file can use. To make a strategy or a discovery available, add it here.
var forms = catalog{
	reflect.TypeFor[cluster.Bootstrapper](): {itself[bootstrap.Config]()},
	reflect.TypeFor[bootstrap.Discovery](): {
		itself[bootstrap.Static](), itself[bootstrap.DNS](), itself[bootstrap.Kubernetes](), itself[bootstrap.Consul](),
		pointed[bootstrap.Etcd](), made("firstOf", "a list of discoveries; the first non-empty result is used", firstOf),
	},
	reflect.TypeFor[downing.Strategy](): {
		itself[downing.KeepMajority](), itself[downing.StaticQuorum](), itself[downing.KeepOldest](),
		itself[downing.LeaseMajority](), itself[downing.All](), itself[downing.Off](),
	},
	reflect.TypeFor[lease.Store](): {
		made("etcd", "keys in etcd", etcd.New),
		made("kubernetes", "leases of the Kubernetes API", kubernetes.New),
		made("files", "a folder on the machine that all nodes share", lease.NewFiles),
	},
	reflect.TypeFor[sharding.Strategy](): {
		itself[sharding.LeastShards](), itself[sharding.ConsistentHashing](), itself[sharding.LeastLoad](),
	},
	reflect.TypeFor[passivation.Strategy](): {
		itself[passivation.LRU](), itself[passivation.SegmentedLRU](), itself[passivation.MRU](),
		itself[passivation.LFU](), itself[passivation.TinyLFU](),
	},
	reflect.TypeFor[transport.Transport](): {pointed[transport.TCP]()},
	reflect.TypeFor[*transport.TLS]():      {{written: reflect.TypeFor[nodeFiles](), make: nodeTLS}},
	reflect.TypeFor[*tls.Config]():         {made("", "", tlsFiles.config)},
	reflect.TypeFor[remote.Secret]():       {made("", "", secret.shared)},
	reflect.TypeFor[secretText]():          {made("", "", secret.text)},
	reflect.TypeFor[os.Signal]():           {made("", "", signalName.signal)},
}
