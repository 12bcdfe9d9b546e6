package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"
)

// askNodes fetches /members from every node that serves HTTP, and returns the list in which the
// fewest nodes are up. The cluster therefore counts as formed only when all lists are complete.
// askNodes returns an error if a request fails, or if a node with a complete list isn't ready.
func (l *Launcher) askNodes(ctx context.Context) ([]Member, error) {
	client := http.Client{Timeout: time.Second}
	defer client.CloseIdleConnections()
	var least []Member
	asked := false
	for _, n := range l.config.Nodes {
		if n.HTTP == "" {
			continue
		}
		var members []Member
		if err := getJSON(ctx, &client, "http://"+n.HTTP+"/members", &members); err != nil {
			return nil, fmt.Errorf("%s: %w", n.Name, err)
		}
		if len(l.missing(members)) == 0 {
			var ready any
			if err := getJSON(ctx, &client, "http://"+n.HTTP+"/ready", &ready); err != nil {
				return nil, fmt.Errorf("%s: %w", n.Name, err)
			}
		}
		if !asked || len(l.missing(members)) > len(l.missing(least)) {
			least, asked = members, true
		}
	}
	return least, nil
}

func getJSON(ctx context.Context, client *http.Client, url string, into any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(body)))
	}
	return json.Unmarshal(body, into)
}

// WriteTable writes a table of the nodes with their status in the cluster.
func WriteTable(w io.Writer, nodes []Node, members []Member) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "  node\trole\tstatus\taddress\thttp")
	for _, n := range nodes {
		status := "not a member"
		for _, m := range members {
			if m.Address == n.Listen {
				status = m.Status
				if !m.Reachable {
					status += ", unreachable"
				}
			}
		}
		http := n.HTTP
		if http != "" {
			http = "http://" + http
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\t%s\n", n.Name, n.Role, status, n.Listen, cmp.Or(http, "–"))
	}
	return table.Flush()
}
