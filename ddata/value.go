package ddata

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/wire"
)

// addRenderer registers show as the function with which [Data.Value] converts values of the type
// named typ.
func (d *Data) addRenderer(typ string, show renderer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.renderers == nil {
		d.renderers = map[string]renderer{}
	}
	if d.renderers[typ] == nil {
		d.renderers[typ] = show
	}
}

// Value returns this node's value of key in a generic form that is suitable for display or for
// JSON: a number for counters, a bool for a [Flag], a slice for sets, a map with string keys for
// maps, and the contained value for a register or a [Custom]. An empty register yields nil.
//
// Value is meant for inspection tools; applications use [Key.Get]. It fails if the key doesn't
// exist, if this program hasn't called [Use] with the key's type, or if it can't decode the value of
// a register or a Custom.
func (d *Data) Value(key string) (any, error) {
	item, _, ok := d.lookup(key)
	if !ok && !d.Ready() {
		return nil, fmt.Errorf("key %s is unknown, but this node hasn't copied the data yet", wire.Excerpt(key))
	}
	if !ok {
		return nil, fmt.Errorf("there is no key %s", wire.Excerpt(key))
	}
	if item.Value == nil {
		return nil, fmt.Errorf("key %s: %w", wire.Excerpt(key), ErrDeleted)
	}
	d.mu.Lock()
	show := d.renderers[item.Type]
	d.mu.Unlock()
	if show == nil {
		return nil, fmt.Errorf("key %s is %s, which the program on this node doesn't use; ask a node that does", wire.Excerpt(key), item.Type)
	}
	value, err := show(item)
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", wire.Excerpt(key), err)
	}
	return value, nil
}
