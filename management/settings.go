package management

import (
	"fmt"
	"io"
	"net/http"
	"reflect"
	"runtime/debug"
	"strings"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/setting"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

type configBody struct {
	Settings map[string]string `json:"settings"`
}

// config answers with the configuration in force.
func (m *manager) config(w http.ResponseWriter, _ *http.Request) {
	own := m.cfg
	own.Token, own.Listen = "***", own.listen()
	own.CheckTimeout, own.EventsMax = own.checkTimeout(), own.eventsMax()
	body := configBody{map[string]string{}}
	body.add("system", reflect.ValueOf(m.cl.System().Config()))
	body.add("cluster", reflect.ValueOf(m.cl.Config()))
	body.add("management", reflect.ValueOf(own))
	for _, r := range sharding.Regions(m.cl.System()) {
		body.add("sharding."+r.Name(), reflect.ValueOf(r.Config()))
	}
	for _, c := range singleton.Configs(m.cl.System()) {
		if !strings.HasPrefix(c.Name, "sharding-") { // shard coordinators follow the settings above
			body.add("singletons."+c.Name, reflect.ValueOf(c))
		}
	}
	answer(w, http.StatusOK, body)
}

// build answers with the versions of Go, of the program and of its modules.
func (m *manager) build(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if info, ok := debug.ReadBuildInfo(); ok {
		_, _ = io.WriteString(w, info.String())
	}
}

// add adds a field, or all fields of a struct, under the names that they have in configuration
// files. Behind interfaces and pointers there may be passwords and keys, so it only names their
// type.
func (b configBody) add(name string, v reflect.Value) {
	if s, ok := v.Interface().(downing.Strategy); ok {
		b.Settings[name] = s.String()
		return
	}
	if s, ok := v.Interface().(fmt.Stringer); ok && v.Kind() == reflect.Struct { // a secret shows as ***
		b.Settings[name] = s.String()
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); setting.Is(f) {
				b.add(name+"."+setting.Key(f.Name), v.Field(i))
			}
		}
	case reflect.Slice:
		b.addAll(name, v)
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			b.add(name+"."+fmt.Sprint(entries.Key()), entries.Value())
		}
	case reflect.Interface, reflect.Pointer:
		if !v.IsNil() {
			b.Settings[name] = fmt.Sprintf("%T", v.Interface())
		}
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
	default:
		b.Settings[name] = fmt.Sprint(v.Interface())
	}
}

// addAll adds the elements of a slice: texts in one line, structs one by one.
func (b configBody) addAll(name string, v reflect.Value) {
	var texts []string
	for i := range v.Len() {
		if e := v.Index(i); e.Kind() == reflect.Struct {
			b.add(fmt.Sprintf("%s[%d]", name, i), e)
		} else {
			texts = append(texts, fmt.Sprint(e.Interface()))
		}
	}
	if texts != nil || v.Len() == 0 {
		b.Settings[name] = strings.Join(texts, ", ")
	}
}
