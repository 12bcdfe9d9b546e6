package config

import (
	"crypto/tls"
	"fmt"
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

// form describes one way to write a value that isn't plain data, such as an interface, in the
// configuration file.
type form struct {
	// name is the YAML key that selects this way of writing a value, if the value's type can be
	// written in several ways.
	name    string
	about   string       // description for reference.yaml; may be empty
	written reflect.Type // plain type that the YAML is decoded into
	// Set if the config field receives a pointer to the value decoded from YAML, instead of the
	// value itself.
	pointer bool
	// make converts a pointer to the decoded value into the field's value. If it is nil, the
	// decoded value is used directly.
	make func(*decoder, any) (any, error)
}

// begin returns a pointer to the value into which the YAML for the config field to is decoded. If f
// needs no conversion, and the program has already set the field to a value of the type that f
// decodes, decoding starts from that value. Settings that the YAML omits are then kept.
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

// end converts decoded YAML into the value of the config field. written is the pointer that
// [form.begin] returned, into which the YAML has been decoded.
func (f form) end(d *decoder, written reflect.Value) (any, error) {
	switch {
	case f.make != nil:
		return f.make(d, written.Interface())
	case f.pointer:
		return written.Interface(), nil
	}
	return written.Elem().Interface(), nil
}

// valueForm returns the form in which a T is decoded directly from the file. The form is named
// after T.
func valueForm[T any]() form {
	t := reflect.TypeFor[T]()
	return form{name: setting.Key(t.Name()), written: t}
}

// pointerForm is like valueForm, but the resulting value is a *T.
func pointerForm[T any]() form {
	f := valueForm[T]()
	f.pointer = true
	return f
}

// convertedForm returns a form in which the file contains a W, which make converts into a T.
func convertedForm[W, T any](name, about string, make func(W) (T, error)) form {
	return form{name: name, about: about, written: reflect.TypeFor[W](), make: func(_ *decoder, w any) (any, error) { return make(*w.(*W)) }}
}

// firstOf adapts bootstrap.FirstOf to the signature that a form requires. It never fails.
func firstOf(all []bootstrap.Discovery) (bootstrap.Discovery, error) {
	return bootstrap.FirstOf(all...), nil
}

// Form defines how values of an additional Go type are written in the configuration file. Create
// one with [As].
type Form struct {
	of   reflect.Type
	form form
}

// As returns a [Form] that lets the configuration file set fields of type T. T is usually an
// interface, for a strategy of your own or a store that this package doesn't import. [Load] decodes
// the settings below the key name into a W, and calls make to convert that into a T. This example
// makes leases in PostgreSQL available as "cluster: {lease: {store: {postgres: {url: …}}}}":
//
//	config.Load("shop.yaml", &s, config.As("postgres", postgres.Database.Leases))
//
// The form replaces any existing form of T with the same name. If T has only one form, the file
// omits the name.
func As[W, T any](name string, make func(W) (T, error)) Form {
	return Form{reflect.TypeFor[T](), convertedForm(name, "", make)}
}

// catalog maps each type that isn't plain data to the forms in which it can be written. If a type
// has several forms, the file selects one with a mapping whose only key is the form's name.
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

// checkConvertible returns an error if t can only be written as t itself, directly or through the
// forms of other types. No value in a file could be converted to such a type.
func (c catalog) checkConvertible(t reflect.Type) error {
	for at, steps := t, 0; len(c[at]) == 1 && steps < len(c); steps++ {
		at = c[at][0].written
		if at == t {
			return fmt.Errorf("config.As makes a %v out of a %v, which no file can contain: let the function take another type", t, c[t][0].written)
		}
	}
	return nil
}

// forms is the catalog of built-in forms. To make a strategy or a discovery available in
// configuration files, add it here.
var forms = catalog{
	reflect.TypeFor[cluster.Bootstrapper](): {valueForm[bootstrap.Config]()},
	reflect.TypeFor[bootstrap.Discovery](): {
		valueForm[bootstrap.Static](), valueForm[bootstrap.DNS](), valueForm[bootstrap.Kubernetes](), valueForm[bootstrap.Consul](),
		pointerForm[bootstrap.Etcd](), convertedForm("firstOf", "a list of discoveries; the first non-empty result is used", firstOf),
	},
	reflect.TypeFor[downing.Strategy](): {
		valueForm[downing.KeepMajority](), valueForm[downing.StaticQuorum](), valueForm[downing.KeepOldest](),
		valueForm[downing.LeaseMajority](), valueForm[downing.All](), valueForm[downing.Off](),
	},
	reflect.TypeFor[lease.Store](): {
		convertedForm("etcd", "keys in etcd", etcd.New),
		convertedForm("kubernetes", "leases of the Kubernetes API", kubernetes.New),
		convertedForm("files", "a folder on the machine that all nodes share", lease.NewFiles),
	},
	reflect.TypeFor[sharding.Strategy](): {
		valueForm[sharding.LeastShards](), valueForm[sharding.ConsistentHashing](), valueForm[sharding.LeastLoad](),
	},
	reflect.TypeFor[passivation.Strategy](): {
		valueForm[passivation.LRU](), valueForm[passivation.SegmentedLRU](), valueForm[passivation.MRU](),
		valueForm[passivation.LFU](), valueForm[passivation.TinyLFU](),
	},
	reflect.TypeFor[transport.Transport](): {pointerForm[transport.TCP]()},
	reflect.TypeFor[*transport.TLS]():      {{written: reflect.TypeFor[nodeFiles](), make: nodeTLS}},
	reflect.TypeFor[*tls.Config]():         {convertedForm("", "", tlsFiles.config)},
	reflect.TypeFor[remote.Secret]():       {convertedForm("", "", secret.shared)},
	reflect.TypeFor[secretText]():          {convertedForm("", "", secret.text)},
	reflect.TypeFor[os.Signal]():           {convertedForm("", "", signalName.signal)},
}
