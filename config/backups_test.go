package config_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/sharding"
)

func TestHowATypeInheritsTheSettingsOfBackups(t *testing.T) {
	type entities = sharding.Config[any]
	for title, c := range map[string]struct {
		file      string
		own, want entities
	}{
		"the file adds to backups in code": {
			file: "entityTypes: {room: {answerBeforeBackup: true, backupEvery: 3s}}", own: entities{Backups: 1},
			want: entities{Backups: 1, AnswerBeforeBackup: true, BackupEvery: 3 * time.Second},
		},
		"a section turns the general backups off": {
			file: "sharding: {backups: 1, answerBeforeBackup: true}\nentityTypes: {room: {backups: 0}}",
		},
		"general passivation spares backups in a section": {
			file: "sharding: {passivateAfter: 5m, entitiesMax: 9}\nentityTypes: {room: {backups: 1}}", want: entities{Backups: 1},
		},
		"general passivation spares backups in code": {
			file: "sharding: {passivateAfter: 5m}", own: entities{Backups: 1}, want: entities{Backups: 1},
		},
		"the type's own passivation applies": {
			file: "entityTypes: {room: {passivateAfter: 1h}}", own: entities{Backups: 1}, want: entities{Backups: 1, PassivateAfter: time.Hour},
		},
		"passivation beside the general backups applies": {
			file: "sharding: {backups: 1, passivateAfter: 5m}", want: entities{Backups: 1, PassivateAfter: 5 * time.Minute},
		},
	} {
		t.Run(title, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "game.yaml")
			require.NoError(t, os.WriteFile(path, []byte(c.file), 0o600))
			var loaded config.Config
			require.NoError(t, config.Load(path, &loaded))
			c.own.Name, c.want.Name = "room", "room"
			require.Equal(t, c.want, config.Entities(c.own, loaded))
		})
	}
}
