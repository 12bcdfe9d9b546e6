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

// Load sets the fields of the struct that into points to, usually a [Config], from a YAML file and
// then from the environment variables that begin with TROUPE_. If file is "", it reads only the
// environment. Fields that neither source mentions keep their values. The keys are the names of the
// fields; the file reference.yaml in this package lists them all. more adds forms for further types
// of values, such as leases in PostgreSQL; see [As].
//
// The error lists every problem, each with its file and line or its variable, and never contains a
// secret. After an error, into must not be used. Load blocks while it reads the files that the
// settings refer to, such as TLS keys. No file may be larger than 1 MiB.
//
// If a variable is ignored or overridden, Load writes a warning to the default logger of package
// slog; use a [Loader] to change that.
func Load(file string, into any, more ...Form) error { return Loader{Forms: more}.Load(file, into) }

// Check is like [Load], but assumes that the program sets no further fields. It also reports the
// settings that [actor.NewSystem], [cluster.Start], [management.Start] and [sharding.Start] would
// reject, such as an externally reachable address without a secret. It starts no node, so it can't
// detect that a port is in use.
func Check(file string, into any, more ...Form) error { return Loader{Forms: more}.Check(file, into) }

// Loader provides [Load] and [Check] for a program that has further sources of settings, such as
// flags. Use the same Loader for starting and for checking, so that both see the same settings.
type Loader struct {
	// Forms defines how values of additional Go types are written in the file; see [As]. Default:
	// none.
	Forms []Form
	// Warn receives each warning about a variable that is ignored or overridden. Default: the
	// warning goes to the default logger of package slog.
	Warn func(warning string)
	// Empty receives each key that the file or a variable mentions with an empty value, with blanks
	// only, or with null. place names the variable, or the file's line and the key. Empty is called
	// before Complete, for a program to which such a value is likely a mistake. Default: none.
	Empty func(key, place string)
	// Complete applies the program's further sources of settings, after the file and the
	// environment. isSet reports whether the file or a variable has set a key such as
	// "store.url", even to its zero value. Load calls Complete only if it has found
	// no error. Default: nothing is applied.
	Complete func(isSet func(key string) bool) error
}

// Load loads the settings as the function [Load] does, and then calls l.Complete.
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

// Check loads the settings, calls l.Complete, and checks the result as the function [Check] does.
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
	if l.Empty != nil {
		d.reportEmpty(l.Empty)
	}
	if l.Complete == nil {
		return nil
	}
	return l.Complete(func(key string) bool {
		return slices.ContainsFunc(d.leaves, func(l leaf) bool { return l.path == key && l.isSet() })
	})
}

// noteProofOfDeath records for [AllowsProofOfDeath] whether the sources have turned the setting off.
func (d *decoder) noteProofOfDeath() {
	c := d.config()
	for _, l := range d.leaves {
		if l.field.Addr().Interface() == &c.Cluster.ProofOfDeath && l.isSet() {
			c.proofOfDeathOff = !c.Cluster.ProofOfDeath
		}
	}
}

// reportEmpty calls report as [Loader].Empty describes. Variables come last, as they do in the order
// of precedence.
func (d *decoder) reportEmpty(report func(key, place string)) {
	for _, l := range d.leaves {
		if l.from.kind == nothing || l.from.kind == text && setting.Trim(l.from.text) == "" {
			report(l.path, l.from.at()+": "+l.path)
		}
	}
	for _, v := range d.emptyVariables {
		report(v.key, v.name)
	}
}

func (l Loader) decode(file string, into any) (*decoder, error) {
	root := reflect.ValueOf(into)
	if root.Kind() != reflect.Pointer || root.IsNil() || root.Elem().Kind() != reflect.Struct {
		return nil, fmt.Errorf("config.Load into a %T: want a pointer to a struct", into)
	}
	d := newDecoder(forms.with(l.Forms), into)
	for _, f := range l.Forms {
		if err := d.forms.checkConvertible(f.of); err != nil {
			return nil, err
		}
	}
	all := &value{source: file}
	if file != "" {
		content, err := setting.ReadText(file, setting.FileMax)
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
	d.noteProofOfDeath()
	for _, warning := range d.warnings {
		if l.Warn != nil {
			l.Warn(warning)
		} else {
			slog.Warn(warning)
		}
	}
	return d, nil
}
