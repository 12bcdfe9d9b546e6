package projection_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/projection"
)

func TestEntityIDRemovesOnlyTheKind(t *testing.T) {
	for stored, want := range map[string]string{
		"cart/ada": "ada", "cart/eu/ada": "eu/ada", "cart//ada/": "/ada/", "cart/cart/ü|1": "cart/ü|1", "cart|eu/ada": "eu/ada",
		"saga-sale/7": "7", "leaderboard": "leaderboard", "/ada": "/ada", "cart/": "", "": "",
	} {
		var e projection.Event
		e.PersistenceID = stored
		require.Equal(t, want, e.EntityID(), stored)
	}
}
