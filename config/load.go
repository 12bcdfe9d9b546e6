package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Load sets the fields of a struct, usually a [Config], from a YAML file and then from the
// environment variables that begin with TROUPE_. Without a file name, it only does the latter.
// What neither mentions stays as it is. The keys are the names of the fields; the file
// reference.yaml in this package has all of them. more are further forms of values, such as leases
// in PostgreSQL; see [As].
//
// The error names everything that is wrong, with file and line or the variable, and into is
// then of no use. Secrets appear in no error. Load reads the files that settings refer to, such
// as keys, and blocks meanwhile. No file may be larger than 1 MiB.
//
// A variable that is ignored or overridden causes a warning in the default logger of package slog; see
// [Loader].
func Load(file string, into any, more ...Form) error { return Loader{Forms: more}.Load(file, into) }

// Check is [Load] for settings that are complete: it also reports what [actor.NewSystem],
// [cluster.Start], [management.Start] and [sharding.Start] would refuse if the program added
// nothing, such as an exposed address without a secret. It starts no node, so it can't tell whether
// a port is free.
func Check(file string, into any, more ...Form) error { return Loader{Forms: more}.Check(file, into) }

// Loader is [Load] and [Check] for a program that has further sources, such as flags. A program that
// starts and checks with one Loader gets the same settings both times.
type Loader struct {
	// Forms are further ways to write values; see [As]. Default: none.
	Forms []Form
	// Warn receives each warning about a variable that is ignored or overridden. Default: the
	// warning goes to the default logger of package slog.
	Warn func(warning string)
	// Complete applies the program's further sources, after the file and the variables. isSet reports
	// whether the file or a variable has set a key such as "cluster.remote.plaintext", also to its zero
	// value. Load calls Complete only if it has found no error. Default: nothing is applied.
	Complete func(isSet func(key string) bool) error
}

// Load is the function [Load], followed by Complete.
func (l Loader) Load(file string, into any) error {
	d, err := l.decode(file, into)
	if err != nil {
		return err
	}
	if err := d.report(); err != nil {
		return err
	}
	return l.complete(d)
}

// Check is the function [Check], for the settings that Complete leaves.
func (l Loader) Check(file string, into any) error {
	d, err := l.decode(file, into)
	if err != nil {
		return err
	}
	if err := l.complete(d); err != nil {
		return errors.Join(d.report(), err)
	}
	d.checkStart(&value{source: cmp.Or(file, "environment")})
	return d.report()
}

func (l Loader) complete(d *decoder) error {
	if l.Complete == nil {
		return nil
	}
	return l.Complete(func(key string) bool {
		return slices.ContainsFunc(d.leaves, func(l leaf) bool { return l.path == key && l.from.sets(l.field.Type()) })
	})
}

func (l Loader) decode(file string, into any) (*decoder, error) {
	root := reflect.ValueOf(into)
	if root.Kind() != reflect.Pointer || root.IsNil() || root.Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("config.Load into a %T: want a pointer to a struct", into)
	}
	d := newDecoder(forms.with(l.Forms), into)
	all := &value{source: file}
	if file != "" {
		content, err := setting.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("read configuration: %w", err)
		}
		doc := document{source: file, lines: true, secrets: &d.secrets}
		all = doc.parse(content)
		d.errs = append(d.errs, doc.errs...)
	}
	if all.kind == nothing {
		all.kind = mapping
	}
	if all.kind == mapping {
		d.override(all)
	}
	d.decode(d.into, d.root, all, "")
	for _, warning := range d.warnings {
		if l.Warn != nil {
			l.Warn(warning)
		} else {
			slog.Warn(warning)
		}
	}
	return d, nil
}
