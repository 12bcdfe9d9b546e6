package fields_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fields"
)

func outlineOf[T any](t *testing.T, opts ...codec.Option) fields.Outline {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[T](reg, "stored", opts...))
	outline, _ := new(fields.Index).Outline(reg, "stored")
	return outline
}

// renameCase checks the change from Old to New. want holds the path of the struct and the two names, or
// nothing. The opposite change must have the same verdict, or a rollback could be refused.
func renameCase[Old, New any](isJSON bool, want ...string) func(*testing.T) {
	return func(t *testing.T) {
		var opts []codec.Option
		if isJSON {
			opts = append(opts, codec.WithSerializer(codec.JSON{}))
		}
		was, now := outlineOf[Old](t, opts...), outlineOf[New](t, opts...)
		var got []string
		for _, r := range now.RenamesSince(was, isJSON) {
			got = append(got, r.Within, r.Lost, r.Gained)
		}
		require.Equal(t, want, got)
		require.Len(t, was.RenamesSince(now, isJSON), len(want)/3)
	}
}

func TestRenamesSince(t *testing.T) {
	type (
		Cents  struct{ Cents int }
		Amount struct{ Amount int }
		cents  struct {
			Cents int `msgpack:"cents" json:"cents"`
		}
		strict struct {
			Cents int `json:"cents,case:strict"`
		}
		tagged struct {
			Amount int `msgpack:"Cents" json:"Cents"`
		}
		replaced struct {
			Amount int
			_      struct{} `removed:"Cents"`
		}
		aliased struct {
			Amount int `msgpack:"Amount,alias:Cents"`
		}
		oldChain struct {
			Cents int
			Next  *oldChain
		}
		newChain struct {
			Amount int
			Next   *newChain
		}
		oldPair struct {
			_msgpack struct{} `msgpack:",as_array"` //lint:ignore U1000 the codec reads the tag
			Left     int
		}
		newPair struct {
			_msgpack struct{} `msgpack:",as_array"` //lint:ignore U1000 the codec reads the tag
			First    int
		}
		Net    struct{ ID, Value int }
		Gross  struct{ ID, Value int }
		oldBox struct {
			Net `msgpack:",noinline" json:"Net"`
		}
		newBox struct {
			Gross `msgpack:",noinline" json:"Gross"`
		}
		oldClash struct {
			ID int
			Net
		}
		newClash struct {
			ID int
			Gross
		}
		byOption struct {
			Part Cents `json:",embed"`
		}
		movedLines struct {
			Items []Amount `msgpack:"Items,alias:Lines"`
		}
	)
	for _, isJSON := range []bool{false, true} {
		t.Run("renamed", renameCase[Cents, Amount](isJSON, "", "Cents", "Amount"))
		t.Run("renamed and widened", renameCase[Cents, struct{ Amount *float64 }](isJSON, "", "Cents", "Amount"))
		t.Run("in a list", renameCase[struct{ L []*Cents }, struct{ L []Amount }](isJSON, "L.", "Cents", "Amount"))
		t.Run("in a map of lists", renameCase[map[string][]Cents, map[string][]Amount](isJSON, "", "Cents", "Amount"))
		t.Run("in an embedded struct", renameCase[struct{ Cents }, struct{ Amount }](isJSON, "", "Cents", "Amount"))
		t.Run("in a type that contains itself", renameCase[oldChain, newChain](isJSON, "", "Cents", "Amount"))
		t.Run("a whole struct", renameCase[struct{ Net Cents }, struct{ Gross Cents }](isJSON, "", "Net", "Gross"))
		t.Run("an embedded struct with a name", renameCase[oldBox, newBox](isJSON, "", "Net", "Gross"))
		t.Run("a time", renameCase[struct{ At time.Time }, struct{ Since time.Time }](isJSON, "", "At", "Since"))

		t.Run("the old name in a tag", renameCase[Cents, tagged](isJSON))
		t.Run("declared as removed", renameCase[Cents, replaced](isJSON))
		t.Run("the type of an inlined struct", renameCase[struct{ Net }, struct{ Gross }](isJSON))
		t.Run("added", renameCase[Cents, struct{ Cents, Tip int }](isJSON))
		t.Run("replaced by another kind", renameCase[Cents, struct{ Note string }](isJSON))
		t.Run("lost and gained in different structs", renameCase[struct {
			Tip int
			In  struct{}
		}, struct{ In Cents }](isJSON))
		t.Run("moved into an embedded struct", renameCase[struct{ Amount int }, struct{ embeddedAmount }](isJSON))
	}
	t.Run("in a map's key", renameCase[map[Cents]bool, map[Amount]bool](false, "(map key).", "Cents", "Amount"))
	t.Run("a struct that msgpack can't inline", renameCase[oldClash, newClash](false, "", "Net", "Gross"))
	t.Run("within the option embed", renameCase[byOption, Amount](true, "", "Cents", "Amount"))
	t.Run("moved out of the option embed", renameCase[byOption, Cents](true))
	t.Run("an alias", renameCase[Cents, aliased](false))
	t.Run("below an alias", renameCase[struct{ Lines []Cents }, movedLines](false, "Items.", "Cents", "Amount"))
	t.Run("stored by position", renameCase[oldPair, newPair](false))
	t.Run("another case in msgpack", renameCase[Cents, cents](false, "", "Cents", "cents"))
	t.Run("another case that must match", renameCase[Cents, strict](true, "", "Cents", "cents"))
	t.Run("another case in JSON", renameCase[Cents, cents](true))
}

type embeddedAmount struct{ Amount int }

func TestAnOutlineIgnoresGoNamesAndTheOrderOfFields(t *testing.T) {
	type line struct{ SKU string }
	type order struct {
		Total int
		Lines []line
		_     struct{} `removed:"Tip"`
	}
	type edited struct {
		_     struct{}               `removed:"Tip"`
		Items []struct{ SKU string } `msgpack:"Lines"`
		Total int64
	}
	require.Equal(t, outlineOf[order](t), outlineOf[edited](t))

	// Records hold digests of this text, so a change would make every recorded release look new.
	encoded, err := json.Marshal(outlineOf[order](t))
	require.NoError(t, err)
	require.Equal(t, `{"root":{"kind":"struct","struct":1},"structs":[{"fields":[{"name":"Lines","kind":"list","struct":2},`+
		`{"name":"Total","kind":"number"}],"removed":["Tip"]},{"fields":[{"name":"SKU","kind":"string"}]}]}`, string(encoded))
}
