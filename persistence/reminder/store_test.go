package reminder_test

import (
	"testing"

	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/reminder/remindertest"
)

func TestMemoryPassesTheStoreSuite(t *testing.T) { remindertest.Store(t, &reminder.Memory{}) }
