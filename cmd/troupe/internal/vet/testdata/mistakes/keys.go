package mistakes

import (
	"database/sql"
	"image"
	"time"

	"github.com/troupe-go/troupe/cmd/troupe/internal/vet/testdata/mistakes/model"
	"github.com/troupe-go/troupe/persistence"
)

type (
	listed   struct{ Name string } // want statekey "tag the fields that identify it"
	mapped   struct{ Name string } // want statekey "add the field _ struct{}"
	inOption struct{ Name string } // want statekey "inOption is in a durable state"
	inList   struct {              // want statekey "a position in a list is no key"
		_    struct{} `troupe:"key"`
		Name string
	}
	warehouse struct {
		Listed    [][]listed
		Mapped    map[string]*mapped
		Option    sql.Null[inOption]
		InList    [2]inList
		Anonymous struct{ Name string } // want statekey "has no key"
		Price     model.Price           // want statekey "model.Price"

		Stock    []model.Stock
		Located  map[string]located
		Settings located
		Tasks    []chore
		Cells    []cell
		Rows     []row
		Set      map[string]struct{}
		At       []time.Time
		Foreign  []image.Point
		Own      []selfDecoding
		Compact  []compact
		Cache    unchecked `msgpack:"-"`
		Extra    any
		unchecked
	}

	located struct {
		_    struct{} `troupe:"key"`
		Name string
	}
	chore struct {
		ChoreID int
		Steps   []chore
	}
	cell struct {
		At   unchecked `troupe:"key"`
		Text string
	}
	row struct {
		*model.Stock
		Note string
	}
	unchecked    struct{ Row int }
	selfDecoding struct{ Parts []unchecked }
	compact      struct {
		_msgpack struct{} `msgpack:",as_array"`
		Name     string
	}

	// A tree is the whole state, but its branches aren't.
	tree struct{ Branches []tree } // want statekey "tree is in a durable state"

	keeper[S any] struct{ persistence.StateEffects[S] }
	warehouses    struct {
		persistence.StateEffects[warehouse]
	}
	history struct {
		persistence.Effects[[]unchecked, int]
	}
)

func (*selfDecoding) UnmarshalText([]byte) error { return nil }

func (b warehouses) Decide(_, next warehouse) persistence.Effect[warehouse, warehouse] {
	return b.Persist(next)
}

func (b keeper[S]) Decide(_, next S) persistence.Effect[S, S] { return b.Persist(next) }

var _ = persistence.NewState(keeper[tree]{}, persistence.Config[tree]{})

// The state of an event-sourced entity needs no keys.
func (b history) Decide(_ []unchecked, n int) persistence.Effect[[]unchecked, int] {
	return b.Persist(n)
}

func (history) Evolve(s []unchecked, _ int) []unchecked { return s }
