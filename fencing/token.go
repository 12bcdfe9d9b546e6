package fencing

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
)

// Token encodes e as a string of 48 characters that sorts in the order of epochs. [Table] and [SQL]
// store epochs in this form. Use it to fence your own statements:
//
//	UPDATE account SET balance = $1, fence = $2 WHERE id = $3 AND fence <= $4
func Token(e actor.Epoch) string { return fmt.Sprintf("%016x%016x%016x", e.Cluster, e.Node, e.Count) }

var errMalformed = errors.New("not an epoch")

// parseToken decodes the result of [Token]. The empty string yields the zero epoch, because
// existing rows have that value after the fence column is added to their table.
func parseToken(text string) (actor.Epoch, error) {
	if text == "" {
		return actor.Epoch{}, nil
	}
	if len(text) != 48 {
		return actor.Epoch{}, fmt.Errorf("%.60q: %w", text, errMalformed)
	}
	return parse(text, 16, text[:16], text[16:32], text[32:])
}

func parseEpoch(text string) (actor.Epoch, error) {
	parts := strings.SplitN(text, ".", 4)
	if len(parts) != 3 {
		return actor.Epoch{}, fmt.Errorf("%.60q: %w", text, errMalformed)
	}
	return parse(text, 10, parts[0], parts[1], parts[2])
}

func parse(text string, base int, cluster, node, count string) (e actor.Epoch, err error) {
	for _, n := range []struct {
		text string
		to   *uint64
	}{{cluster, &e.Cluster}, {node, &e.Node}, {count, &e.Count}} {
		if *n.to, err = strconv.ParseUint(n.text, base, 64); err != nil {
			return actor.Epoch{}, fmt.Errorf("%.60q: %w", text, errMalformed)
		}
	}
	return e, nil
}
