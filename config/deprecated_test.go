package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDeprecatedFieldsAreNoKeys(t *testing.T) {
	require.NoError(t, Load(write(t, "shop.yaml", "cluster: {remote: {connections: 2, rotateEvery: 1h}}"), new(Config)))
	for key, content := range map[string]string{
		"ordinaryLanes": "cluster: {remote: {ordinaryLanes: 2}}",
		"patience":      "cluster: {remote: {patience: 1s}}",
		"renewEvery":    "cluster: {remote: {renewEvery: 1h}}",
		"rebalance":     "sharding: {rebalance: {absolute: 1}}",
	} {
		require.ErrorContains(t, Load(write(t, "shop.yaml", content), new(Config)), key)
	}
}
