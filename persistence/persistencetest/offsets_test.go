package persistencetest_test

import (
	"testing"

	"github.com/troupe-go/troupe/persistence/internal/recordtest"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/projection"
)

// These tests check the offset stores of package projection. They are here because this package
// depends on projection, so Go would compile it a second time for the tests of that package.

func TestProjectionMemoryPassesTheOffsetsSuite(t *testing.T) {
	persistencetest.Offsets(t, func(testing.TB) projection.Offsets { return &projection.Memory{} })
}

func TestOffsetsInARecordStorePassTheKit(t *testing.T) {
	persistencetest.Offsets(t, func(testing.TB) projection.Offsets { return recordtest.NewOffsets() })
}
