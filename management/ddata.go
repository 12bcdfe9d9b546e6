package management

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

func dataOf(d *ddata.Data) adminapi.Data {
	return adminapi.Data{Name: d.Name(), Ready: d.Ready(), Replicas: d.Replicas()}
}

type dataHandler struct {
	sys        *actor.System
	showValues bool
}

// list responds with the instances of distributed data that run on this node.
func (h dataHandler) list(w http.ResponseWriter, _ *http.Request) {
	body := adminapi.DataList{Data: []adminapi.Data{}}
	for _, d := range component.All[*ddata.Data](h.sys) {
		body.Data = append(body.Data, dataOf(d))
	}
	writeJSON(w, http.StatusOK, body)
}

// get serves the distributed data instance NAME. If the request's path ends in NAME, it responds
// with a page of the instance's keys. If the path ends in NAME/KEY, it responds with that key's
// value, which requires Config.Values.
func (h dataHandler) get(w http.ResponseWriter, r *http.Request) {
	name, key, one := strings.Cut(pathRest(r), "/")
	for _, d := range component.All[*ddata.Data](h.sys) {
		switch {
		case d.Name() != name:
		case one:
			h.value(w, r, d, key)
			return
		default:
			keys(w, r, d)
			return
		}
	}
	writeError(w, r, http.StatusNotFound, "no distributed data ["+name+"] on this node")
}

func keys(w http.ResponseWriter, r *http.Request, d *ddata.Data) {
	q := r.URL.Query()
	limit, err := intParam(q, "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	page, more := d.Page(q.Get("prefix"), q.Get("after"), limit)
	body := adminapi.Keys{Data: dataOf(d), Keys: []adminapi.Key{}}
	for _, k := range page {
		body.Keys = append(body.Keys, adminapi.Key{Key: k.Name, Type: k.Type, Bytes: k.Bytes})
	}
	if more {
		body.Next = page[len(page)-1].Name
	}
	writeJSON(w, http.StatusOK, body)
}

func (h dataHandler) value(w http.ResponseWriter, r *http.Request, d *ddata.Data, key string) {
	if !h.showValues {
		writeError(w, r, http.StatusNotFound, "this node shows no values"+howToAllowValues)
		return
	}
	found, _ := d.Page(key, "", 1)
	if len(found) == 0 || found[0].Name != key {
		writeError(w, r, http.StatusNotFound, "there is no key ["+key+"] in "+d.Name())
		return
	}
	body := adminapi.Value{Key: adminapi.Key{Key: key, Type: found[0].Type, Bytes: found[0].Bytes}}
	var err error
	if body.Bytes > maxState {
		err = fmt.Errorf("it has more than %d bytes", maxState)
	} else if value, unknown := d.Value(key); unknown != nil {
		err = unknown
	} else {
		body.Value, err = encodeValue(value)
	}
	if err != nil {
		body.ValueError = err.Error()
	}
	writeJSON(w, http.StatusOK, body)
}
