package management

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// flatConfig maps dotted configuration keys, such as "management.listen", to their formatted
// values.
type flatConfig map[string]string

type settingsHandler struct {
	cl  *cluster.Cluster
	cfg Config
}

func (h settingsHandler) get(w http.ResponseWriter, _ *http.Request) {
	own := h.cfg
	own.Token, own.Listen = "***", own.listen()
	own.CheckTimeout, own.EventsMax = own.checkTimeout(), own.eventsMax()
	body := flatConfig{}
	body.add("system", reflect.ValueOf(h.cl.System().Config()))
	body.add("cluster", reflect.ValueOf(h.cl.Config()))
	body.add("management", reflect.ValueOf(own))
	for _, r := range component.All[sharding.Region](h.cl.System()) {
		body.add("sharding."+r.Name(), reflect.ValueOf(r.Config()))
	}
	for _, c := range component.All[singleton.Config[any]](h.cl.System()) {
		if !strings.HasPrefix(c.Name, "sharding-") { // shard coordinators follow the settings above
			body.add("singletons."+c.Name, reflect.ValueOf(c))
		}
	}
	for key, value := range component.ServiceOf(h.cl.System()).Settings {
		body.add(key, reflect.ValueOf(value))
	}
	writeJSON(w, http.StatusOK, adminapi.Settings{Settings: body})
}

// add stores the setting v under name. It adds the fields of a struct recursively, under the keys
// used in configuration files. For an interface or a pointer it stores only the type name, because
// the value may contain passwords or keys.
func (b flatConfig) add(name string, v reflect.Value) {
	if s, ok := v.Interface().(downing.Strategy); ok {
		b[name] = s.String()
		return
	}
	if s, ok := v.Interface().(fmt.Stringer); ok && v.Kind() == reflect.Struct { // a secret shows as ***
		b[name] = s.String()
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
			b[name] = fmt.Sprintf("%T", v.Interface())
		}
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
	default:
		b[name] = formatScalar(v)
	}
}

// formatScalar formats v, and uses the name that a configuration file has for it if there is one.
func formatScalar(v reflect.Value) string {
	if names := setting.EnumNames(v.Type()); names != nil && v.Uint() < uint64(len(names)) {
		return names[v.Uint()]
	}
	return fmt.Sprint(v.Interface())
}

// addAll stores the slice v under name. Structs are added individually as name[i]; other elements
// are joined into one comma-separated value.
func (b flatConfig) addAll(name string, v reflect.Value) {
	var texts []string
	for i := range v.Len() {
		if e := v.Index(i); e.Kind() == reflect.Struct {
			b.add(fmt.Sprintf("%s[%d]", name, i), e)
		} else {
			texts = append(texts, formatScalar(e))
		}
	}
	if texts != nil || v.Len() == 0 {
		b[name] = strings.Join(texts, ", ")
	}
}
