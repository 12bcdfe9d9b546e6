package management

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// askMembers sends a GET request for path to every member, 100 at a time, and returns the decoded
// responses. Each member reports only on itself. unasked lists the members whose request failed,
// with the errors.
func askMembers[T any](ctx context.Context, p *peers, path string) (answers []T, unasked []adminapi.NodeError) {
	unasked = []adminapi.NodeError{}
	for page := range slices.Chunk(knownNodes(p.cl), pageSize) {
		found, errs := make([]T, len(page)), make([]error, len(page))
		sched.Each(p.cl.System(), len(page), func(i int) { found[i], errs[i] = askMember[T](ctx, p, page[i], path) })
		for i, addr := range page {
			if errs[i] != nil {
				unasked = append(unasked, adminapi.NodeError{Node: addr, Error: errs[i].Error()})
				continue
			}
			answers = append(answers, found[i])
		}
	}
	return answers, unasked
}

func askMember[T any](ctx context.Context, p *peers, addr, path string) (T, error) {
	return askMemberWith[T](ctx, p, addr, path, url.Values{})
}

// askMemberWith sends a GET request for path and query to the member at addr, and decodes the JSON
// response. It modifies query by setting the parameter node to addr.
func askMemberWith[T any](ctx context.Context, p *peers, addr, path string, query url.Values) (body T, err error) {
	query.Set("node", addr)
	r, err := p.ask(ctx, addr, peerRequest{path, query.Encode()})
	if err == nil && r.Status != http.StatusOK {
		err = fmt.Errorf("%s answers %d; does it run an older version?", addr, r.Status)
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &body)
	}
	return body, err
}
