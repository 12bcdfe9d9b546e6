package troupe

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/service"
	"github.com/troupe-go/troupe/internal/wire"
)

// Feed delivers the records of a message broker to entities, in order for each key; see package
// feed. decode converts a record into a message, and the record's key is the id of the receiving
// entity. Each record takes effect exactly once on [EventSourced] entities. The entities store
// their progress under the feed's name, so the name must never change. Leave Name, Source and
// Decode in the config empty.
func Feed[M any](n *Node, name string, source feed.Source, to *Entities[M], decode func(r *feed.Record) (M, error), cfg ...feed.Config[M]) (*feed.Feed, error) {
	c, err := componentConfig(n, cfg)
	if err == nil {
		err = service.CheckName(name, c.Name)
	}
	if err == nil && (c.Source != nil || c.Decode != nil) {
		err = errors.New("the config has a Source or a Decode: leave both fields empty")
	}
	if err != nil {
		return nil, fmt.Errorf("feed %s: %w", wire.Excerpt(name), err)
	}
	c.Name, c.Source, c.Decode = name, source, decode
	return feed.Start(n.cluster, to, c)
}
