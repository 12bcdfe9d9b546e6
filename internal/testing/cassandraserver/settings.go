package cassandraserver

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const logback = `<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%d{HH:mm:ss.SSS} %level %logger{0} %msg%n</pattern></encoder>
  </appender>
  <logger name="org.apache.cassandra.db" level="WARN"/>
  <logger name="org.apache.cassandra.db.commitlog" level="INFO"/>
  <logger name="org.apache.cassandra.io" level="WARN"/>
  <logger name="org.apache.cassandra.utils.StatusLogger" level="WARN"/>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>
`

func (s *Server) writeSettings() error {
	if err := os.MkdirAll(filepath.Join(s.dir, "triggers"), 0o755); err != nil {
		return err
	}
	settings := s.settings()
	var yaml []byte
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		yaml = fmt.Appendf(yaml, "%s: %s\n", key, settings[key])
	}
	location := fmt.Appendf(nil, "dc=datacenter%d\nrack=rack1\n", 1+s.index%max(s.cluster.opt.DataCentres, 1))
	return errors.Join(
		os.WriteFile(filepath.Join(s.dir, "rackdc.properties"), location, 0o644),
		os.WriteFile(filepath.Join(s.dir, "cassandra.yaml"), yaml, 0o644),
		os.WriteFile(filepath.Join(s.dir, "logback.xml"), []byte(logback), 0o644))
}

// settings returns the top-level keys of cassandra.yaml.
func (s *Server) settings() map[string]string {
	c := s.cluster
	var seeds []string
	for _, peer := range c.Servers {
		seeds = append(seeds, peer.peers.String())
	}
	// The tokens divide the ring evenly.
	token := int64(math.MaxUint64 / uint64(len(c.Servers)) * uint64(s.index))
	settings := map[string]string{
		"cluster_name":          filepath.Base(c.dir),
		"listen_address":        s.peers.Addr().String(),
		"storage_port":          strconv.Itoa(int(s.peers.Port())),
		"rpc_address":           s.clients.Addr().String(),
		"native_transport_port": strconv.Itoa(int(s.clients.Port())),
		"seed_provider":         fmt.Sprintf("[{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{seeds: %q}]}]", strings.Join(seeds, ",")),
		"partitioner":           "Murmur3Partitioner",
		"endpoint_snitch":       "SimpleSnitch",
		"num_tokens":            "1",
		"initial_token":         strconv.FormatInt(token, 10),
		"auto_bootstrap":        "false",
		"crypto_provider":       "[{class_name: org.apache.cassandra.security.JREProvider}]",

		"commitlog_sync":        "batch",
		"paxos_variant":         "v2",
		"write_request_timeout": "10s", // generous, for overloaded test machines

		// Tests create, truncate and drop many tables, so minimise the work per table.
		"auto_snapshot":          "false",
		"top_partitions_enabled": "false",
		"concurrent_compactors":  "1",
	}
	if !c.opt.Optimize {
		settings["memtable_allocation_type"] = "unslabbed_heap_buffers" // a slab takes 1 MiB per table
		settings["flush_compression"] = "none"
		settings["key_cache_size"] = "0MiB"
		settings["counter_cache_size"] = "0MiB"
	}
	if c.opt.DataCentres > 1 {
		settings["endpoint_snitch"] = "GossipingPropertyFileSnitch"
	}
	if c.opt.Password {
		settings["authenticator"] = "PasswordAuthenticator"
	}
	if c.opt.TLS {
		settings["client_encryption_options"] = c.encryptionOptions()
	}
	maps.Copy(settings, c.opt.Settings)
	return settings
}

func (s *Server) javaFlags() []string {
	c := s.cluster
	flags := []string{"-Xms2g", "-Xmx2g", "-XX:+UseParallelGC"}
	if !c.opt.Optimize {
		// skip_sync turns off fsync. Writes still survive a killed process, because the kernel has
		// them.
		flags = []string{"-Xms512m", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dcassandra.skip_sync=true",
			"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"}
	}
	for _, name := range []string{
		"java.io", "java.nio", "java.lang", "java.lang.reflect", "java.util", "java.util.concurrent",
		"java.util.concurrent.atomic", "sun.nio.ch", "jdk.internal.misc", "jdk.internal.ref",
	} {
		flags = append(flags, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	if c.opt.FastSchema {
		flags = append(flags, "-Dcassandra.test.flush_local_schema_changes=false", "-Dcassandra.unsafesystem=true")
	}
	superuserDelay := "0"
	if s.index > 0 {
		// Delay the other servers by an hour, so that the first server creates the superuser. Start
		// waits for that line in the first server's log.
		superuserDelay = "3600000"
	}
	flags = append(flags,
		"-javaagent:"+filepath.Join(c.installed.Libs, "jamm-0.4.0.jar"),
		"-Djava.net.preferIPv4Stack=true",
		"-Dlogback.configurationFile=logback.xml",
		"-Dcassandra-foreground=yes",
		"-Dcassandra.config=file://"+filepath.ToSlash(filepath.Join(s.dir, "cassandra.yaml")),
		"-Dcassandra-rackdc.properties=file://"+filepath.ToSlash(filepath.Join(s.dir, "rackdc.properties")),
		"-Dcassandra.storagedir="+s.dir,
		// Without MBeans, GCInspector logs a harmless NullPointerException.
		"-Dorg.apache.cassandra.disable_mbean_registration=true",
		// Shorten the measurement of row overhead that Cassandra runs at startup.
		"-Dcassandra.memtable_row_overhead_computation_step=100",
		"-Dcassandra.triggers_dir=triggers",
		"-Dcassandra.skip_wait_for_gossip_to_settle=0",
		"-Dcassandra.allow_unsafe_join=true", // the addresses and tokens can't collide, so no server waits for the others
		"-Dcassandra.superuser_setup_delay_ms="+superuserDelay,
		"-Dcassandra.auth_bcrypt_gensalt_log2_rounds=4",
		"-Dcassandra.system_auth.default_rf="+strconv.Itoa(len(c.Servers)))
	return append(flags, c.opt.JavaFlags...)
}
