package simtest

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// flags returns the flags that select the plan, each after a space. The value of -sim.keep has
// these parts, with semicolons between them:
//
//	size.NAME=N
//	from=TIME and until=TIME
//	ops=LOAD:FIRST-LAST,...
//	faults=CHAOS:FAMILY:TIME:DRAWS,...
//	lost=KEY:FATE,...
func (p plan) flags() (text string) {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(p.sizes)) {
		parts = append(parts, fmt.Sprintf("size.%s=%d", url.QueryEscape(name), p.sizes[name]))
	}
	if p.from > 0 {
		parts = append(parts, "from="+p.from.String())
	}
	if p.until > 0 {
		parts = append(parts, "until="+p.until.String())
	}
	if p.operations != nil {
		parts = append(parts, "ops="+ranges(p.operations))
	}
	if p.faults != nil {
		parts = append(parts, "faults="+list(p.faults, func(f injection) string { return fmt.Sprintf("%d:%s:%v:%d", f.chaos, f.family, f.at, f.draws) }))
	}
	if p.mishaps != nil {
		parts = append(parts, "lost="+list(p.mishaps, func(m mishap) string { return fmt.Sprintf("%x:%d", m.key, m.fate) }))
	}
	if len(parts) > 0 {
		text = " -sim.keep='" + strings.Join(parts, ";") + "'"
	}
	if len(p.off) > 0 {
		text += " -sim.off=" + strings.Join(p.off, ",")
	}
	return text
}

func list[T any](items []T, format func(T) string) string {
	var all []string
	for _, item := range items {
		all = append(all, format(item))
	}
	return strings.Join(all, ",")
}

func ranges(ids []operationID) string {
	var all []string
	for i := 0; i < len(ids); i++ {
		first := ids[i]
		for i+1 < len(ids) && ids[i+1] == (operationID{first.load, ids[i].number + 1}) {
			i++
		}
		text := fmt.Sprintf("%d:%d", first.load, first.number)
		if ids[i] != first {
			text += fmt.Sprint("-", ids[i].number)
		}
		all = append(all, text)
	}
	return strings.Join(all, ",")
}

// parsePlan reads the values of -sim.off and -sim.keep.
func parsePlan(off, keep string) (plan, error) {
	p := plan{sizes: map[string]int{}}
	for _, name := range fields(off, ',') {
		f, ok := reflect.TypeFor[Swarm]().FieldByNameFunc(func(field string) bool { return strings.EqualFold(field, name) })
		if !ok {
			return p, fmt.Errorf("-sim.off: simtest.Swarm has no field %q; name fields such as Crash, Partition or AnswerLost", name)
		}
		p.off = append(p.off, f.Name)
	}
	for _, part := range fields(strings.Trim(keep, `'"`), ';') {
		key, value, _ := strings.Cut(part, "=")
		if !p.set(key, value) {
			return p, fmt.Errorf("-sim.keep: can't read %q; copy the whole flag from the report, with its quotes", part)
		}
	}
	return p, nil
}

func fields(text string, separator rune) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == separator || r == ' ' })
}

// maxPlanItems is the largest integer accepted in the flag -sim.keep, so that a mistyped value
// can't exhaust time or memory.
const maxPlanItems = 10_000_000

// set reads one part of -sim.keep, and reports whether the part is valid.
func (p *plan) set(key, value string) bool {
	ok := true
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		ok = ok && err == nil && n >= 0 && n <= maxPlanItems
		return n
	}
	duration := func(text string) time.Duration {
		d, err := time.ParseDuration(text)
		ok = ok && err == nil && d >= 0
		return d
	}
	each := func(width int, read func(f []string)) {
		for _, item := range fields(value, ',') {
			if f := strings.Split(item, ":"); len(f) == width {
				read(f)
			} else {
				ok = false
			}
		}
	}
	switch key {
	case "from":
		p.from = duration(value)
	case "until":
		p.until = duration(value)
	case "ops":
		p.operations = []operationID{}
		each(2, func(f []string) {
			ends := strings.SplitN(f[1], "-", 2)
			for load, n, last := number(f[0]), number(ends[0]), number(ends[len(ends)-1]); ok && n <= last; n++ {
				p.operations = append(p.operations, operationID{load, n})
			}
		})
	case "faults":
		p.faults = []injection{}
		each(4, func(f []string) {
			p.faults = append(p.faults, injection{number(f[0]), f[1], duration(f[2]), number(f[3])})
		})
	case "lost":
		p.mishaps = []mishap{}
		each(2, func(f []string) {
			k, err := strconv.ParseUint(f[0], 16, 32)
			n := number(f[1])
			p.mishaps, ok = append(p.mishaps, mishap{uint32(k), fate(n)}), ok && err == nil && n <= int(fateLate)
		})
	default:
		escaped, isSize := strings.CutPrefix(key, "size.")
		name, err := url.QueryUnescape(escaped)
		p.sizes[name] = number(value)
		return ok && isSize && err == nil && p.sizes[name] > 0
	}
	return ok
}
