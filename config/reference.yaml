# All settings with their defaults. A key without a value has no default, or one that applies only
# while the key is unset. What is switched off by a # isn't there unless you want it. Copy only what
# you change.
# Made from the code by go test ./config -update.

# system configures the actor system, for actor.NewSystem.
system:
  # askTimeout is how long an ask waits if its context has no deadline. Default 5 s. Higher values
  # hide slow actors for longer; lower ones give up on them sooner.
  askTimeout: 5s
  # stopTimeout is how long System.Stop waits for actors to stop. Default 10 s. It bounds the
  # shutdown if a Receive or PostStop blocks.
  stopTimeout: 10s
  # stopBudget is the total time that a graceful shutdown may take, such as the process's grace
  # period. Shutdown phases and message transfers are cut short so that the node can leave its
  # cluster and close its stores within that time, and System.Stop reports the work that was cut
  # off. Default 0: each phase has its full timeout, and a transfer extends its phase by about two
  # minutes at most. The workers of troupe.Workers may spend half of the budget on a backlog, or
  # about 20 s without a budget.
  stopBudget: 0s
  # shutdown changes phases of the coordinated shutdown or adds new ones.
  shutdown:
  #  NAME:
  #    # timeout is how long the tasks of the phase may take before the next phase begins. Default 5
  #    # s, or 10 s for the phases that move shards, that wait for the cluster, and the last one. A
  #    # longer timeout gives tasks more time to finish, but also makes the stop take longer if they
  #    # don't. Config.StopBudget may shorten the timeout.
  #    timeout:
  #    # disabled skips the tasks of the phase.
  #    disabled: false
  #    # strict aborts the remaining phases if a task of this phase fails or times out. The tasks of
  #    # later phases then don't run, the actors stop, and System.Stop returns the error. Without
  #    # strict the failure is only logged.
  #    strict: false
  #    # after names phases that must run before this one, in addition to the built-in order. It
  #    # determines the place of a phase that you add.
  #    after:
  # turnMax is how many messages an actor handles at most before other actors get to run. Default
  # 2048. Lower values make actors alternate more often and reduce throughput.
  turnMax: 2048
  # slowTurn is how long an actor may take for a message before that is logged and published as a
  # SlowTurn. Default 1 s; a negative value turns this off. Lower values find more handlers that
  # block, but also report those that are just busy. It only works with the system's own executor.
  slowTurn: 1s
  # mailboxBytes is the limit for the total size of the messages that wait in mailboxes, stashes and
  # the buffers of Troupe's components, in bytes. No queue may hold more bytes than remain free for
  # the others, so a single queue can use at most half of the limit. Further messages for that queue
  # become dead letters with the reason DropOverBudget; the runtime's own messages are never
  # refused. Size estimates don't follow pointers; see Sizer. A higher value lets slow actors fall
  # further behind before messages are lost. By default the size of the live heap is used instead.
  # Refusals begin when the live heap reaches 67 % of the memory limit (GOMEMLIMIT; see memory), and
  # affect the queues with the largest backlogs first. With a memory limit below 192 MiB, a queue
  # may refuse messages earlier, but not before its backlog occupies 40 % of that limit. If the
  # process has no memory limit either, or if mailboxBytes is negative, there is no limit.
  mailboxBytes:
  # tenantKey is the key of the Metadata that names the tenant of a request. Under overload, the
  # asks of the tenants that send the most are then refused first, and a tenant within its fair
  # share is still served. Requests without the key count as one tenant. Default empty: refusals
  # don't depend on the sender.
  tenantKey:
  # messageAges records when messages arrive, for ActorInfo.Oldest. It costs some 100 ns a message.
  messageAges: false
  # profileLabels labels CPU and goroutine profiles with "actor", the type of the running actor. It
  # costs some 200 ns a turn.
  profileLabels: false
  # logJSON makes the default logger write JSON, for programs that collect logs. Default false. It
  # has no effect on a logger.
  logJSON: false
  # logLevels are the initial log levels by path: "/user/shop" covers that actor and its
  # descendants, and "/" covers everything. Default: the level of the logger. System.SetLogLevel
  # changes them later.
  logLevels:
  # seed determines the system's random choices. 0 means an unpredictable seed.
  seed:
  # uid is the number that identifies this run (incarnation) of the system. 0 means a random number.
  # Set it only if runs have to be repeatable.
  uid:

# cluster configures this node of the cluster, for cluster.Start.
cluster:
  # name is the name of the cluster. Nodes with different names never join each other. Default: the
  # name of the actor system.
  name:
  # listen sets the address that this node binds, and advertise sets the address that other nodes
  # dial; see remote.Config. They override the fields of remote.
  listen:
  advertise:
  # seeds are the addresses through which a node joins, written as the nodes advertise them. List
  # the same ones in the same order on every node: only the first seed ever forms a cluster. More
  # seeds make joining and restarting safer; ideally, list every node that has a fixed address.
  # Default: this node alone, which forms a cluster at once.
  seeds:
  # joinLater makes the node wait for Cluster.Join instead of joining through seeds.
  joinLater: false
  # bootstrap finds the other nodes where no address is known in advance, such as in Kubernetes. It
  # replaces seeds. Default: none.
  #bootstrap:
  #  # discovery finds the contact points: the HTTP addresses at which nodes answer bootstrap probes.
  #  discovery:
  #    # One of the following.
  #    # static is a list of contact points that never changes.
  #    static:
  #    # dns finds contact points in the domain name system.
  #    dns:
  #      # name is the name to look up, such as "shop.default.svc.cluster.local", or for SRV records
  #      # "_bootstrap._tcp.shop.default.svc.cluster.local".
  #      name:
  #      # port is the port of the contact points. Default 0: the ports are taken from the SRV
  #      # records of name.
  #      port:
  #      # network is "ip4" or "ip6" to use only the addresses of that family. Default: both. Set it
  #      # if nodes have addresses on which they don't listen.
  #      network:
  #    # kubernetes finds contact points through the Kubernetes API. It lists either the pods that
  #    # match a label selector, or the pods of a service. Both lists include pods that aren't ready
  #    # yet.
  #    kubernetes:
  #      # selector selects pods by their labels, such as "app=shop". The pod's service account needs
  #      # permission to list pods.
  #      selector:
  #      # service selects the pods of the named Kubernetes service, as an alternative to selector.
  #      # The service account needs permission to list EndpointSlices. That permission exposes only
  #      # addresses, and so is narrower than the permission to list pods.
  #      service:
  #      # port is the port of the contact points. Default 8558.
  #      port: 8558
  #      # namespace is the namespace of the pods. Default: the namespace of this pod.
  #      namespace:
  #      # api is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
  #      # container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
  #      api:
  #      # account is the folder with the files token, ca.crt and namespace of the service account.
  #      # They are read for each lookup, because tokens expire. Default: where Kubernetes mounts
  #      # them.
  #      account:
  #    # consul finds contact points in Consul's catalog. It returns all instances of a service,
  #    # healthy or not, because nodes must find each other before they are ready. The instances have
  #    # to be registered externally, for example by the agent's configuration or by Nomad. Dead
  #    # instances must be removed; use Consul's DeregisterCriticalServiceAfter for that.
  #    consul:
  #      # service is the name of the service in Consul. It is required.
  #      service:
  #      # tag restricts the lookup to the service instances with this tag. Default: all.
  #      tag:
  #      # port is the port of the contact points. Default: the port with which each instance is
  #      # registered.
  #      port:
  #      # api is the address of a Consul agent. Default "http://127.0.0.1:8500".
  #      api: http://127.0.0.1:8500
  #      # tokenFile is a file with the token for Consul. It is read for each lookup. The token needs
  #      # service:read for the service, and node:read. Default: no token.
  #      tokenFile:
  #      # tls configures a connection over https, such as a certificate for this client. Default:
  #      # the authorities that the system trusts.
  #      tls:
  #        # certificate and key name the files with the certificate to present and its private key.
  #        # Both are read for each connection, so they can be replaced at any time.
  #        certificate:
  #        key:
  #        # authorities is the file with the certificates of the authorities to trust. A server
  #        # reads it for each connection, and a client only at startup. Default: those that the
  #        # system trusts.
  #        authorities:
  #        # serverName is the name that the server's certificate must have. Default: the host that
  #        # is called.
  #        serverName:
  #        # clientCertificates makes this server refuse clients that have no certificate issued by
  #        # one of the authorities.
  #        clientCertificates: false
  #    # etcd finds contact points in etcd, version 3.4 or later. The value of each key below Prefix
  #    # is one contact point, such as "10.0.0.4:8558". Each node adds its own with Etcd.Register.
  #    # Don't change the fields after the first use.
  #    etcd:
  #      # prefix is the prefix of the etcd keys that hold the contact points, such as
  #      # "/shop/contact-points/". It is required.
  #      prefix:
  #      # endpoints are the addresses of etcd's members. If one doesn't answer, the next is asked.
  #      # Default "http://127.0.0.1:2379".
  #      endpoints:
  #      # user and passwordFile give the credentials for etcd. Default: etcd without authentication.
  #      user:
  #      passwordFile:
  #      # tls configures connections over https, such as a certificate for this client. Default: the
  #      # authorities that the system trusts.
  #      tls:
  #        # certificate and key name the files with the certificate to present and its private key.
  #        # Both are read for each connection, so they can be replaced at any time.
  #        certificate:
  #        key:
  #        # authorities is the file with the certificates of the authorities to trust. A server
  #        # reads it for each connection, and a client only at startup. Default: those that the
  #        # system trusts.
  #        authorities:
  #        # serverName is the name that the server's certificate must have. Default: the host that
  #        # is called.
  #        serverName:
  #        # clientCertificates makes this server refuse clients that have no certificate issued by
  #        # one of the authorities.
  #        clientCertificates: false
  #    # firstOf: a list of discoveries; the first non-empty result is used.
  #    firstOf:
  #  # listen is the address on which this node answers other nodes' bootstrap probes, such as
  #  # ":8558". Default: none; the probes are then answered by package management, or by the
  #  # program's own server if it serves the Bootstrap at Path.
  #  listen:
  #  # required is how many nodes must answer, this one included, before one of them forms a cluster.
  #  # Default 2. Choose more than half of the nodes that start together: with fewer, two groups that
  #  # don't find each other form two clusters. A higher value makes a new cluster wait for more
  #  # nodes. While a cluster has fewer members than this, its members keep probing the contact
  #  # points.
  #  required: 2
  #  # joinOnly forbids this node to form a cluster. Set it on all nodes once there is a cluster that
  #  # must never be replaced by a new one. Default false.
  #  joinOnly: false
  #  # ignoreSilent lets this node form a cluster even if some contact points don't answer. Default
  #  # false: silent contact points may belong to a cluster on the other side of a partition.
  #  ignoreSilent: false
  #  # stableMargin is how long the contact points must have stayed the same before a node forms a
  #  # cluster. Default 5 s. A higher value delays the first start; a lower one leaves less time for
  #  # nodes to learn of each other.
  #  stableMargin: 5s
  #  # lookupEvery is the interval between lookups of the contact points. Default 1 s. After failures
  #  # the interval grows, up to stableMargin. A higher value delays the start; a lower one puts more
  #  # load on the discovery service.
  #  lookupEvery: 1s
  #  # lookupTimeout is the timeout for one lookup of the contact points. Default 3 s. The sum of
  #  # lookupTimeout and lookupEvery must not exceed stableMargin.
  #  lookupTimeout: 3s
  #  # probeEvery is the time between two probes of a contact point, plus a random jitter of up to a
  #  # fifth. Default 1 s. A higher value delays joining.
  #  probeEvery: 1s
  #  # probeTimeout is how long a contact point may take to answer. Default 1 s, at most probeEvery.
  #  # With a lower value, slow nodes count as silent.
  #  probeTimeout: 1s
  #  # token is a secret that nodes send with their probes, as "Authorization: Bearer …". It must
  #  # have at least 16 bytes. Default: none; probes aren't authenticated.
  #  token:
  #    # file is the path of a file that contains the secret. Leading and trailing white space is
  #    # ignored.
  #    file:
  #    # variable is the name of an environment variable with the secret, instead of file.
  #    variable:
  #  # tls encrypts probes and their answers. Set it on all nodes or on none. It supplies both the
  #  # certificate with which this node answers, and the authorities that this node trusts when it
  #  # probes. Set its ServerName if the certificates don't name the addresses of the contact points.
  #  # Default: none.
  #  tls:
  #    # certificate and key name the files with the certificate to present and its private key. Both
  #    # are read for each connection, so they can be replaced at any time.
  #    certificate:
  #    key:
  #    # authorities is the file with the certificates of the authorities to trust. A server reads it
  #    # for each connection, and a client only at startup. Default: those that the system trusts.
  #    authorities:
  #    # serverName is the name that the server's certificate must have. Default: the host that is
  #    # called.
  #    serverName:
  #    # clientCertificates makes this server refuse clients that have no certificate issued by one
  #    # of the authorities.
  #    clientCertificates: false
  # discovery can be set to the database. The node then finds its cluster through the database of
  # its journal, so it needs neither seeds nor bootstrap, and any node can form the cluster. This
  # works only on nodes that package troupe starts with a store. Default: none.
  discovery: none
  # zone is the region or data centre of this node: at most 63 letters, digits, - and _. Each zone
  # has its own seeds, leader, downing decisions, singletons and shards, and keeps running if it is
  # cut off from the other zones. Seeds must list only nodes of this zone. Default: all nodes are in
  # one zone.
  zone:
  # otherZones are up to 64 addresses of nodes in other zones, written as these nodes advertise
  # them. One reachable address is enough to discover all zones. Default: none.
  otherZones:
  # roles are the roles of this node: at most 32 roles of at most 64 bytes each. The role
  # "domain=NAME" names the node's failure domain, such as its machine: backups prefer a holder in
  # another one. That name may be longer, and other nodes then see it shortened.
  roles:
  # appVersion is the version of the application on this node, such as "1.4.2". During a rolling
  # update, new shards go to the newest version. Default: none. See membership.CompareVersions.
  appVersion:
  # downing decides which nodes survive when some can't reach each other. It must be the same on all
  # nodes. Default: keepMajority with its defaults.
  #downing:
  #  # One of the following.
  #  # keepMajority keeps the side of a partition that has more than half of the members or, of two
  #  # equal halves, the one with the lowest address. Its zero value is the default strategy, and it
  #  # suits clusters whose size changes. If no side has at least half of the members, all members
  #  # are downed. In a cluster of two, the member with the lower address survives both a partition
  #  # and a crash of the other member. If the member with the lower address crashes, the other
  #  # member downs itself.
  #  keepMajority:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # role, if not empty, restricts the members that count towards the majority to those with this
  #    # role.
  #    role:
  #  # staticQuorum keeps a side that has a quorum: at least Size members. It is for clusters with a
  #  # fixed number of nodes: with more than 2·Size−1 members, two sides could both have a quorum,
  #  # so all members go down at the first partition.
  #  staticQuorum:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # size is the number of members that a side needs in order to survive, at least 1.
  #    size:
  #    # role, if not empty, restricts the members that count towards the quorum to those with this
  #    # role.
  #    role:
  #  # keepOldest keeps the side of the oldest member, which hosts the singletons and coordinators,
  #  # so they don't have to move. Everything depends on that one node.
  #  keepOldest:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # evenIfAlone keeps the oldest member even if it is cut off from all other members. By
  #    # default, an isolated oldest member is downed if there are at least two others, because its
  #    # crash would otherwise take down the whole cluster.
  #    evenIfAlone: false
  #    # role, if not empty, restricts the strategy to members with this role, so that the side with
  #    # the oldest of them survives.
  #    role:
  #  # leaseMajority keeps the side of a partition that first records the other members as expelled
  #  # in the cluster's lease, which at most one side can do. The majority tries first and usually
  #  # wins, but a minority survives if the whole majority has crashed, so a cluster of two survives
  #  # the loss of either node. All nodes must be able to reach the lease store even during a
  #  # partition, because a node that can't reach it downs itself. With package troupe, that store
  #  # defaults to the journal's database.
  #  leaseMajority:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # role, if not empty, restricts the members that count towards the size of a side to those
  #    # with this role.
  #    role:
  #    # minorityDelay is how much later than the majority a smaller side asks for the lease. Default
  #    # MinorityDelay. With a lower value, a minority is more likely to overtake a majority whose
  #    # leader decides late.
  #    minorityDelay: 2s
  #    # releaseAfter is how long the lease lists the expelled members after they have been removed.
  #    # Default ReleaseAfter. It must be longer than the time that can pass between the decisions of
  #    # two sides. With a higher value, the list, which has room for about 40 members, fills up
  #    # sooner.
  #    releaseAfter: 40s
  #  # all downs all members if any of them stays unreachable for StableAfter. It is for small
  #  # clusters that restart quickly and must never split in two.
  #  all:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #  # off never downs a member. An operator or an external tool has to do it, and until then an
  #  # unreachable member blocks every change of the membership.
  #  off:
  # lease is the lease that downing.LeaseMajority needs; it also keeps a duplicate cluster from
  # becoming ready.
  lease:
    # store is the external store that keeps the lease. All nodes must use the same store, and must
    # be able to reach it even when they can't reach each other. With any downing strategy, setting
    # store also keeps a second cluster of the same name from becoming ready while the first is
    # running. Default: with downing.LeaseMajority, a node that package troupe has started uses its
    # journal's database.
    #store:
    #  # One of the following.
    #  # etcd: keys in etcd.
    #  etcd:
    #    # endpoints are the addresses of etcd's members. List all members, so that the store can
    #    # switch to another one after a failure. Default "http://127.0.0.1:2379".
    #    endpoints:
    #    # prefix is the prefix of the keys. Default "troupe/lease/".
    #    prefix: troupe/lease/
    #    # user is the user name, if etcd requires one. It needs the right to read and write the
    #    # keys. Default: none.
    #    user:
    #    # passwordFile is a file with the password of user. It is read whenever user signs in.
    #    passwordFile:
    #    # tls configures connections over https, such as a certificate for this client. Default: the
    #    # authorities that the system trusts.
    #    tls:
    #      # certificate and key name the files with the certificate to present and its private key.
    #      # Both are read for each connection, so they can be replaced at any time.
    #      certificate:
    #      key:
    #      # authorities is the file with the certificates of the authorities to trust. A server
    #      # reads it for each connection, and a client only at startup. Default: those that the
    #      # system trusts.
    #      authorities:
    #      # serverName is the name that the server's certificate must have. Default: the host that
    #      # is called.
    #      serverName:
    #      # clientCertificates makes this server refuse clients that have no certificate issued by
    #      # one of the authorities.
    #      clientCertificates: false
    #  # kubernetes: leases of the Kubernetes API.
    #  kubernetes:
    #    # namespace is the namespace of the leases. Default: the namespace of this pod.
    #    namespace:
    #    # prefix is the name prefix of the Lease objects. Default "troupe-". It must begin with a
    #    # lower-case letter or a digit, and may have dashes, too.
    #    prefix: troupe-
    #    # api is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
    #    # container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
    #    api:
    #    # account is the folder with the files token, ca.crt and namespace of the service account.
    #    # They are read for each request, because tokens expire. Default: where Kubernetes mounts
    #    # them.
    #    account:
    #  # files: a folder on the machine that all nodes share.
    #  files:
    # name is the name of the lease. Default: the name of the cluster and "-downing".
    name:
    # ttl sets the pace of the lease. Each member reads the lease ten times in a TTL, and the store
    # has a sixth of it, at most 5 s, to answer. Default 30 s.
    ttl:
  # proofOfDeath lets the cluster replace a member as soon as its process has exited, without
  # waiting for the failure detector, StableAfter and the removal margin. The proof is that the
  # operating system has closed an idle connection, on which the nodes have found neither a proxy
  # nor address translation. Only nodes on Linux give or witness a proof. The setting takes effect
  # among the nodes that have it, so it can be changed node by node. Default: true on Linux for a
  # service of package troupe and for a lighthouse, and false otherwise.
  proofOfDeath:
  # crashLoopDelay keeps one item of work, such as a durable message or a saga's step, from crashing
  # one host after another. If a host crashes while it retries an item after an earlier crash, the
  # next attempt is delayed by 1 to 1.5 times this value. The delay doubles with each further crash,
  # up to 16 times this value. Default 20 s; at most 1 h. Raise it if crashed nodes take longer to
  # restart. With a lower value, harmless work that happened to be in progress during the crashes
  # resumes sooner. A negative value disables the delay on this node.
  crashLoopDelay: 20s
  # logGossip logs every message of the membership protocol that this node sends or receives, at the
  # level info. Default false. It writes several lines a second.
  logGossip: false
  # logHeartbeats logs every heartbeat and every answer that this node receives, at the level info.
  # Default false. It writes about four lines a second for each monitored member.
  logHeartbeats: false
  # heartbeat configures the failure detector.
  heartbeat:
    # every is the time between two heartbeats to a node. Default 500 ms. A higher value finds
    # crashes later, a lower one costs more traffic.
    every: 500ms
    # acceptablePause is how much longer than usual a node may be silent before it counts as
    # unreachable. Default 3 s. Raising it delays the detection of crashes by the same amount;
    # lowering it risks mistaking a pause of a process or the network for a crash. A monitor whose
    # own timers run late tolerates up to four times this pause.
    acceptablePause: 3s
    # threshold is the level of suspicion (phi) at which a node counts as unreachable. Default 8:
    # one false alarm in a hundred million, judging by the heartbeat intervals so far. 12 suits
    # noisy machines.
    threshold: 8
    # reapEvery is the time between two checks for silent nodes. Default 100 ms. A higher value
    # delays the detection of crashes by up to as much.
    reapEvery: 100ms
    # firstAnswer is how long a new node may take to answer its first heartbeat before its silence
    # starts to count. Default 750 ms.
    firstAnswer: 750ms
    # fixed replaces the adaptive detector with a plain timeout: a node is unreachable after a
    # silence of one heartbeat interval plus acceptablePause. Threshold is then ignored. Default
    # false.
    fixed: false
    # monitoredBy is how many members monitor each member. Default 9. A higher value costs more
    # traffic; with a lower one, fewer members notice a partition.
    monitoredBy: 9
  # membership holds the advanced settings of the membership protocol. Its fields Self, Cluster,
  # roles, appVersion, seeds and Rand are overwritten by this package.
  membership:
    # settings are key-value pairs that are compared with the cluster's when this node joins. By
    # default, a key that both sides have must have the same value. At most 128 settings, each of at
    # most 1024 bytes.
    settings:
    #  -
    #    key:
    #    value:
    # compatibility specifies what happens if this node's settings conflict with the cluster's.
    # Default: Enforce.
    compatibility: enforce
    # minimum is how many members must be present before any becomes Up.
    minimum:
      # members is the required total number of members, whatever their role and status. It includes
      # the node itself.
      members: 0
      # roles maps a role to the required number of members with that role.
      roles:
    # listenFor is how long the first seed waits after its start before it forms a cluster. If a
    # cluster already exists, its members probe the seed's address several times in that period, and
    # invite the seed to join. Default 300 ms; negative: no wait. A higher value delays the first
    # start of a cluster. With a lower value, or on a slow network, a second cluster may form: see
    # yieldFor.
    listenFor:
    # yieldFor is the age below which a cluster stops at once when it meets an older cluster with
    # the same name, unless that cluster is fenced or much smaller. All its nodes stop with the
    # reason Superseded, and join the other cluster when they restart. A cluster above this age
    # stops only after 30 s of contact. That delay protects it from an outdated node that has woken
    # from a pause, because such a node downs itself sooner. A cluster that the journal has fenced
    # stops at once. Default 10 s; negative: a cluster never stops for any of these reasons. See
    # also Always. The value must be the same on all nodes.
    yieldFor: 10s
    # seedTimeout is how long the first seed delays forming a cluster after enough seeds (see
    # formQuorum) have answered that they are in no cluster. Default 2 s. There is no delay if every
    # other seed has given that answer or refused the connection. A higher value delays a start with
    # dead seeds; with a lower one, a slow seed may be overlooked.
    seedTimeout: 2s
    # formQuorum is how many seeds, including the first, must say that they are in no cluster before
    # the first seed forms one without an answer from the rest. Default 0 means all of them: a
    # second cluster then forms only if all seeds restart while they are cut off from the other
    # members; see yieldFor. With a lower value, a cluster can form while the machine of a seed is
    # dead, but a second one can form if that machine is only cut off. With 1, the first seed goes
    # ahead alone.
    formQuorum: 0
    # createdAfter is the latest cluster formation time (State.Created) that a journal has seen. A
    # cluster formed by this node gets a later one, which makes its epochs newer than all earlier
    # ones, even if this node's clock is behind. Default 0: the clock alone decides.
    createdAfter: 0
    # askEvery is the time between two attempts to contact the seeds. Default 500 ms. A higher value
    # delays joining; a lower one causes more traffic while the seeds don't answer.
    askEvery: 500ms
    # joinTimeout is how long a node waits for the member it chose to admit it, before it goes back
    # to the seeds. Until then it repeats its request every askEvery. Default 5 s.
    joinTimeout: 5s
    # giveUpAfter is how long a node tries to join, counted from its first attempt, before it shuts
    # down. Default 0: it never gives up. With a low value, a supervisor learns of the problem
    # sooner, but nodes that start before their seeds shut down needlessly.
    giveUpAfter: 0s
    # gossipEvery is the time between two rounds of gossip while some members haven't seen the
    # state. The time doubles when all have seen it, and is shorter when most haven't. Default 500
    # ms. A higher value delays the repair of lost messages; a lower one causes more idle traffic.
    gossipEvery: 500ms
    # pushEvery is the minimum time between two rounds of gossip after a change. Default 50 ms. A
    # higher value spreads changes more slowly; with a lower value, bursts of changes cost more
    # messages.
    pushEvery: 50ms
    # weaklyUpAfter is how long joining members wait for convergence before the leader makes them
    # WeaklyUp. Default 7 s; negative: they always wait for convergence.
    weaklyUpAfter: 7s
    # tombstoneAfter is the age at which a tombstone may be cleared, provided that every member has
    # seen the removal. Default 10 min. A higher value makes the state grow when many nodes come and
    # go; with a lower one, a message that was delayed for longer could bring back a removed member.
    tombstoneAfter: 10m
    # exitTimeout is how long a node that has finished exiting waits for its removal. Default 3 s. A
    # higher value delays the exit while the cluster has problems; with a lower one, the removal
    # more often depends on the failure detector.
    exitTimeout: 3s
  # remote holds the advanced settings of remoting, such as its transport. Its fields Cluster and
  # IgnoreFailures are overwritten by this package.
  remote:
    # listen is the "host:port" at which this node accepts connections. An empty host means the
    # loopback interface; any other interface requires secrets or TLS. Port 0 selects a free port.
    # Default "127.0.0.1:0".
    listen:
    # advertise is the "host:port" by which other nodes know and reach this one. It is required if
    # listen names all interfaces. Default: the address bound, with the host name if listen has one.
    advertise:
    # secrets are the shared secrets with which nodes authenticate each other and encrypt their
    # traffic. Both ends of a connection must prove that they know a secret before any message is
    # read. There are at most two: a node authenticates itself with the first, and accepts either
    # from its peers; see Remote.SetSecrets. Default none: without TLS, a node accepts the processes
    # of its own user on Linux, and those of all users on other systems.
    secrets:
    #  -
    #    # file is the path of a file that contains the secret. Leading and trailing white space is
    #    # ignored.
    #    file:
    #    # variable is the name of an environment variable with the secret, instead of file.
    #    variable:
    # plaintext turns off the encryption by secrets between nodes that both set it, for example
    # inside a service mesh. Anyone on the network path can then read their traffic, and change it
    # after the handshake. It has no effect with TLS, or without a secret. Default false.
    plaintext: false
    # keysEvery is how often the files of keys are checked. Default 10 s. With a shorter time, a
    # revocation takes effect sooner.
    keysEvery: 10s
    # rotateEvery is how often this node replaces its outbound connections and revalidates all
    # certificates. Every peer then has to authenticate again, as after Remote.RotateConnections. It
    # only applies if certificates or secrets are in use. Default 24 h; negative: only when keys
    # change. A shorter interval limits how long a leaked key can be used.
    rotateEvery: 24h
    # access specifies which peers are members, clients or observers, and what each class may do on
    # this node. Default: every node that is accepted is a member.
    access:
      # default is the class of peers whose class isn't determined by a certificate or a secret.
      # Default Member.
      default: member
      # certificates assign classes to peers by the names in their certificates. The first match
      # applies. If TLS.Allow is set, it has to allow these peers too.
      certificates:
      #  -
      #    # name is a pattern for a name in the peer's certificate, with the syntax of TLS.Allow.
      #    name:
      #    class: member
      # clientSecrets and observerSecrets are the secrets that authenticate a peer as a Client or an
      # Observer. That peer sets the secret as its own Config.Secrets. Each list holds at most two
      # secrets, and requires that Config.Secrets is set on this node. See Remote.SetSecretsOf.
      clientSecrets:
      #  -
      #    # file is the path of a file that contains the secret. Leading and trailing white space is
      #    # ignored.
      #    file:
      #    # variable is the name of an environment variable with the secret, instead of file.
      #    variable:
      observerSecrets:
      #  -
      #    # file is the path of a file that contains the secret. Leading and trailing white space is
      #    # ignored.
      #    file:
      #    # variable is the name of an environment variable with the secret, instead of file.
      #    variable:
      # exported lists the paths of the actors that clients may send to and watch: "/user/api" is
      # one actor, "/user/api/*" are its children, "/user/api/**" is everything below it. Paths
      # outside of /user are possible, and rarely a good idea. At most 64; default none.
      exported:
      # stop lists the classes that may stop the actors that they may send to: by PoisonPill, Kill
      # or StopActor, or by messages of a type registered with codec.PermissionStop. Default none.
      stop:
      # select lists the classes that may send to selections (actor.System.Select). A selection can
      # reach every actor on this node, regardless of exported. Default none.
      select:
      # spawn lists the classes that may start the actors offered by Remote.Offer. Default none.
      spawn:
    # transport is the network transport between nodes. Default transport.TCP without TLS.
    #transport:
    #  # dialTimeout bounds one attempt to connect. Default 5 s.
    #  dialTimeout: 5s
    #  # writeTimeout is how long a write may be blocked, because the peer accepts no data, before
    #  # the connection is closed. Default 10 s.
    #  writeTimeout: 10s
    #  # poll is how long a connection busy-polls for more input after data has arrived, before its
    #  # thread sleeps. Polling lowers the latency of closely spaced messages, because no thread has
    #  # to be woken. Default 0: up to 100 µs, as long as polls mostly succeed and no other
    #  # connection is receiving. A positive value polls unconditionally: each connection with
    #  # traffic keeps a processor busy for that long, which slows down machines with few processors.
    #  # A negative value disables polling. Poll only has an effect on Linux, and without TLS.
    #  poll:
    #  # tls encrypts all connections, and authenticates both ends. Default nil: the transport does
    #  # neither, but nodes with a shared secret do both themselves.
    #  tls:
    #    # certificate and key name the files with this node's certificate and private key.
    #    certificate:
    #    key:
    #    # authorities is the file with the certificates of the authorities to trust.
    #    authorities:
    #    # revocations is a file with the lists of revoked certificates. Default: none.
    #    revocations:
    #    # allow lists name patterns such as "*.shop.internal", one of which must match a name in the
    #    # peer's certificate. Default empty: every certificate that an authority has issued.
    #    allow:
    # frameMax is the size of the largest message that is sent in one piece, on the ordinary
    # connections. The smaller of the two nodes' limits applies. Larger frames delay the messages
    # behind them, and let a peer occupy more memory. At least 4 KiB. Default 256 KiB.
    frameMax: 256KiB
    # largeMax is the size of the largest message that this node sends or accepts. The smaller of
    # the two nodes' limits applies. Messages larger than frameMax are sent in parts on a separate
    # connection. They stay in order with the other messages for their receiver, and don't delay
    # other receivers. A node reserves at most four times largeMax for incoming large messages from
    # all peers together. Message types have their own limits; see codec.MaxSize. Default 64 MiB;
    # negative: no large messages are sent or accepted.
    largeMax: 64MiB
    # largeBufferMax is the size of the outbound buffer for large messages to one node. The buffer
    # holds at most 256 messages. Default largeMax.
    largeBufferMax:
    # largeTo lists the paths of remote actors to which all messages are sent on the connection for
    # large messages, regardless of size. If an actor receives both small and large messages, this
    # saves the round trips that keep the two connections in order. "/user/images/*" matches all
    # children, and "/user/images/**" all descendants. At most 64. Default none.
    largeTo:
    # connections is how many connections carry ordinary messages to one node. A receiver always
    # uses the same one, so its messages keep their order; all entities of a type count as one
    # receiver. With more connections, the peer decrypts and decodes the messages for different
    # actors in parallel. The connections share bufferMax. From 1 to 16. Default 1.
    connections:
    # decoders is how many goroutines may decode and deliver the messages of one busy connection
    # from a member. They handle messages for entities and answers to asks. The messages for one
    # entity keep their order, as do the answers for one actor; all other messages keep their place
    # among all messages of the connection. With 1, everything is delivered in the order of arrival.
    # From 1 to 32. Default: GOMAXPROCS, but at most 16, and 1 if GOMAXPROCS is below 4.
    decoders: 0
    # compressFrom is the minimum size of a message body that is compressed with S2. A body is only
    # sent compressed if that makes it smaller and the peer accepts compression. A lower value saves
    # bandwidth and costs processor time. On a network with more than a few Gbit/s, compressing text
    # takes longer than sending it, so large texts arrive sooner without compression. Default 1 KiB;
    # negative: never, and nothing compressed is accepted.
    compressFrom: 1KiB
    # backpressureTimeout is how long Tell waits when the buffer for a peer is full and the peer
    # reads no messages. As long as the peer keeps reading, however slowly, Tell waits without a
    # limit, so sending too fast loses nothing. After the timeout, Tell doesn't wait for that peer
    # again until the peer resumes reading. TryTell and Ask never wait. Default 500 ms; negative:
    # Tell doesn't wait either.
    backpressureTimeout: 500ms
    # bufferMax is the size of the outbound buffer for ordinary messages to one node. When the
    # buffer is full, Tell waits (see backpressureTimeout) and TryTell returns
    # actor.ErrBackpressure. Asks and their answers may exceed the limit by a quarter. A larger
    # buffer shields senders from a slow peer for longer, and each slow peer costs up to twice
    # bufferMax in memory. Default 4 MiB.
    bufferMax: 4MiB
    # controlBufferMax is the size of the outbound buffer for control messages to one node. Default
    # 8 MiB.
    controlBufferMax: 8MiB
    # memoryMax is the memory budget of this process. While live memory (the memory that a garbage
    # collection can't free) exceeds 90 % of the budget, user messages from other nodes become dead
    # letters with the reason DropOverloaded, and their askers receive actor.ErrOverloaded. Control
    # and system messages, types registered with codec.HighPriority, and answers to this node's asks
    # are still accepted. The refusal lasts at least a second, and until 15 % of the budget is free;
    # see Overloaded. A lower value leaves more memory to other processes, and refuses messages
    # sooner. Default: the limit of the system's Memory (GOMEMLIMIT) when remoting starts. If there
    # is no such limit, or memoryMax is negative, nothing is refused.
    memoryMax:
    # handshakeTimeout is the time limit for opening a connection and completing its handshake.
    # Default 5 s.
    handshakeTimeout: 5s
    # frameTimeout is how long an incoming frame may take from its first byte to its last. A
    # connection that exceeds the limit is closed within twice that time. A shorter timeout
    # disconnects deliberately slow attackers sooner, but also peers on slow networks. Default 10 s.
    frameTimeout: 10s
    # acceptRate is the maximum number of connections that this node accepts per second. A single
    # host may use half of that rate. Excess connections are closed immediately, and their dialers
    # retry. A lower rate saves processor time, and a higher rate lets more nodes start
    # simultaneously. Default 200; negative: no limit.
    acceptRate: 200
    # deliverBy is how long messages wait for a connection before they become dead letters. With a
    # larger value, messages survive longer outages, but may be older when they arrive. Default 20
    # s.
    deliverBy: 20s
    # giveUpAfter is how long system messages (watch, terminated, stop) may stay unacknowledged
    # before the peer is quarantined. Default 10 min, or 24 h in a cluster with zones.
    giveUpAfter:
    # reconnectMax is the longest pause between attempts to connect. The pause starts at 50 ms and
    # doubles after each attempt; random jitter shortens it by up to half. A smaller value
    # reconnects sooner to a node that has recovered, but dials a node that is down more often.
    # Default 1 s.
    reconnectMax: 1s
    # streamTimeout is the interval between pings on connections that are in use, and also the time
    # limit for the answer. A connection whose ping isn't answered in time is replaced. This detects
    # connections that stay open but deliver nothing, for example through a faulty proxy, which the
    # kernel doesn't notice. A shorter timeout loses fewer messages, but must leave enough time to
    # send bufferMax bytes over the slowest link. Default 1 min.
    streamTimeout: 1m
    # idleAfter is how long a connection without traffic stays open. It is closed within twice that
    # time. A smaller value frees sockets sooner, but the next message has to wait for a new
    # handshake. Default 5 min.
    idleAfter: 5m
    # forgetAfter is how long a peer may be idle before this node checks that the peer still exists.
    # A peer that doesn't answer is declared gone. After twice that time, this node forgets the
    # address, including which of its incarnations were declared gone; if one of them were still
    # running, it could connect again. Connected peers and members of a cluster are not checked. A
    # smaller value frees the memory for short-lived peers sooner. Once 10 000 addresses are known,
    # peers that have been idle for twice idleAfter are checked immediately. Default 6 h.
    forgetAfter: 6h
    # heartbeat is the interval between heartbeats to the nodes of watched actors. A shorter
    # interval detects failures sooner, and causes more traffic. Default 1 s.
    heartbeat: 1s
    # acceptablePause is how much longer than usual a node's heartbeats may be missing before it is
    # declared dead. A larger value tolerates longer stalls, and delays the detection of failures by
    # the same amount. Default 10 s.
    acceptablePause: 10s
    # flushTimeout is how long Remote.Flush and Remote.Close wait while no peer accepts any
    # messages. Close then waits up to the same time again, but with a limit of at least 1 s, for
    # the connections to close. A larger value tolerates longer pauses of peers, but delays the
    # shutdown if a peer is dead. Default 1 s. With the default, Flush on a member of a cluster
    # waits as long as the failure detector does.
    flushTimeout: 1s

# management configures the HTTP management API, for management.Start.
management:
  # listen is the address to serve on. Default "127.0.0.1:8558".
  listen: 127.0.0.1:8558
  # advertise is the address at which clients and other nodes reach the management server, such as
  # "shop-1.example.com:8558". Set it if that address differs from listen: behind a proxy, in a
  # container, or if listen names no host. The server accepts requests for this host name, and
  # Server.Advertised returns the address for use in service discovery. Default: the address on
  # which the server listens.
  advertise:
  # socket is the path of a Unix socket to serve on as well. Only the user of this process and root
  # can connect to it, and they don't need to send the token. It works only if token is set, and
  # only with Start, not with Handler. Default: none.
  socket:
  # token is the secret that authenticates clients. A client sends it as "Authorization: Bearer
  # …", or as the password of basic authentication with any user name. It must be at least 16
  # bytes long. Without a token, the server provides only the health probes, the metrics and an
  # empty dashboard, and doesn't answer management requests from other nodes.
  #token:
  #  # file is the path of a file that contains the secret. Leading and trailing white space is
  #  # ignored.
  #  file:
  #  # variable is the name of an environment variable with the secret, instead of file.
  #  variable:
  # values lets clients with the token read the values of distributed data, which may include user
  # data. Default false: only keys with types and sizes are shown. It needs token.
  values: false
  # writes enables the API routes that make changes. They cover membership, log levels, projections,
  # feeds, outboxes, sagas and shard placement, and can stop actors and send messages to actors.
  # Default false.
  writes: false
  # hosts are the DNS names that clients may use to reach the node, in addition to IP addresses and
  # "localhost". Requests with any other Host header are refused, because another website may have
  # tricked a browser into sending them (DNS rebinding).
  hosts:
  # tls configures encryption. Default nil: none.
  #tls:
  #  # certificate and key name the files with the certificate to present and its private key. Both
  #  # are read for each connection, so they can be replaced at any time.
  #  certificate:
  #  key:
  #  # authorities is the file with the certificates of the authorities to trust. A server reads it
  #  # for each connection, and a client only at startup. Default: those that the system trusts.
  #  authorities:
  #  # serverName is the name that the server's certificate must have. Default: the host that is
  #  # called.
  #  serverName:
  #  # clientCertificates makes this server refuse clients that have no certificate issued by one of
  #  # the authorities.
  #  clientCertificates: false
  # certificates lists the names of the client certificates that grant access without a token. The
  # TLS field must be configured to request and verify client certificates. Default: every client
  # needs the token.
  certificates:
  # accepted are the doctor's rules to silence on this node, such as "one-seed". See package
  # management/doctor. Default: none.
  accepted:
  # reportsIn is a folder to which the node writes a diagnostics archive if it stops without leaving
  # the cluster gracefully, for example because it was downed. It needs token. Default: none is
  # written.
  reportsIn:
  # reportOn is a signal, such as SIGUSR1, that makes the node write a diagnostics archive to the
  # folder reportsIn. SIGQUIT, SIGINT, SIGTERM and SIGKILL aren't allowed, because they terminate
  # the process. It needs reportsIn. Default: none.
  #reportOn:
  # checkTimeout limits the total time of a request's health checks. Default 1 s.
  checkTimeout: 1s
  # eventsMax is the maximum number of clients that may stream cluster events or the live log at the
  # same time. Default 100.
  eventsMax: 100

# sharding holds the sharding settings that apply to all entity types.
sharding:
  # role is the role of the nodes that host entities; "" means all nodes. A node without the role
  # can only send messages to entities. Call Start for this entity type on every node of the role: a
  # node that omits the call hosts no shards, and no entity runs while that node is the oldest.
  role:
  # shards is the number of shards that the entities are divided into. Default 128. Ten times the
  # largest number of hosts is a good value: with fewer, hosts get unequal shares; with many more,
  # the coordinator has more to do. Shards can't change while any node of the cluster is running;
  # remembered entities survive a change between runs.
  shards: 128
  # proxyOnly makes this node send to entities without hosting any, whatever its roles.
  proxyOnly: false
  # passivateAfter is how long an entity may be idle before it is stopped; the stop may happen up to
  # 50 % later. Default 2 minutes, or never with backups; negative means never. A higher value keeps
  # more entities in memory; with a lower one, entities are started more often. Unless the value is
  # negative, idle persistent entities also stop when three quarters of the memory limit are in use.
  passivateAfter: 2m
  # workMax is how long background work can prevent an entity's passivation, counted from the
  # entity's last message. Background work means the calls of actor.Go, actor.GoWith and
  # actor.AskThen that the entity's messages have caused. After workMax, the work has handOffTimeout
  # to finish. Default 1 hour. A higher value suits longer jobs, but also keeps an entity with an
  # endless loop in memory for longer.
  workMax: 1h
  # entitiesMax is how many entities may run on this node. Default 0: any number. At the limit, the
  # node stops an entity, chosen by passivation, before it starts another entity. The limit is
  # divided equally among the node's shards. A higher value means that more messages find their
  # entity running, but takes more memory.
  entitiesMax: 0
  # passivation chooses the entity to stop when entitiesMax is reached. Default lru.
  #passivation:
  #  # One of the following.
  #  # lru stops the least recently used entity. It suits most workloads, but performs badly if
  #  # messages cycle through more entities than may run.
  #  lru:
  #  # segmentedLRU is LRU in two parts. An entity begins in the first part, and its second message
  #  # moves it to the protected part, where entities that were used only once can't displace it.
  #  segmentedLRU:
  #    # protected is the largest fraction of the capacity that the protected part may use, above 0
  #    # and below 1. That part holds entities that were used more than once. Default 0.8. A higher
  #    # value favours frequently used entities, and a lower value favours new entities.
  #    protected: 0.8
  #  # mru stops the most recently used entity when a new entity has to start. It suits workloads
  #  # that cycle through more entities than may run, and hardly any others.
  #  mru:
  #  # lfu stops the entity that has had the fewest messages; in case of a tie, the entity idle
  #  # longest. New entities start with the message count of the last stopped entity, so formerly
  #  # popular entities are eventually stopped.
  #  lfu:
  #    # ageless makes new entities start with a count of zero. It suits only loads that never
  #    # change.
  #    ageless: false
  #  # tinyLFU keeps new entities in a small window. An entity that drops out of the window stays
  #  # only if it was used more often recently than the entity that it would displace, which
  #  # SegmentedLRU chooses. So a scan over many entities doesn't displace popular ones. The size of
  #  # the window adapts to the load. (Einziger, Friedman and Manes, "TinyLFU: A Highly Efficient
  #  # Cache Admission Policy", 2017; and "Adaptive Software Cache Management", 2018.)
  #  tinyLFU:
  #    # window is the fraction of the capacity that is initially reserved for new entities, above 0
  #    # and up to 1. Default 0.01.
  #    window: 0.01
  # bufferMax is how many messages may wait on this node, in total, for a shard's host to be known
  # or an entity to start. Default 100 000. A single entity may use at most half of the buffer, and
  # a single shard without a known host at most three quarters. Further messages become dead letters
  # with the reason "buffer full". Unhandled messages that move with their shard don't count. A
  # higher value covers longer outages, but uses more memory.
  bufferMax: 100000
  # handOffTimeout is how long entities may take to finish their work when their host leaves or
  # drains. The work includes their mailboxes, their stashes and their calls of actor.Go and
  # actor.AskThen. The timeout also limits those calls when an entity is passivated. Default 8 s, or
  # less if the node's shutdown allows less. After the timeout an entity is stopped, and its
  # remaining messages are sent to its next host. If an entity still doesn't return from Receive, it
  # isn't started elsewhere, and a leaving node stays in the cluster until the entity returns or the
  # process exits. Start fails if a hand-off doesn't fit into the timeout of
  # actor.PhaseClusterShardingRegion.
  handOffTimeout:
  # lingerTimeout is how long a busy entity may keep running on its former host after a rebalance or
  # Sharding.Move has moved its shard. After that time its work is cancelled, but not before its
  # most recently started work has run for handOffTimeout. Default 0: no limit, so the entity stays
  # until it is idle, or has received no message for workMax. A lower value relieves a busy host
  # sooner, but interrupts more work; a value below handOffTimeout counts as handOffTimeout. Set it
  # for entities whose ticks always have a call open, because they are never idle.
  lingerTimeout:
  # wholeShards makes a shard move only when all its entities have stopped, so that they are never
  # split between two nodes. Use it if the entities of a shard share state, or if a store checks
  # epochs per shard instead of per entity. Idle entities then wait for the busy entities of their
  # shard, and a rebalance leaves a shard where it is if the shard hasn't stopped within 30 % of
  # handOffTimeout. leasePerShard implies wholeShards.
  wholeShards: false
  # splitShards lets busy entities stay behind when their shard moves, even if they have read both
  # Entity.Shard and their epoch. Without it, Troupe assumes that such entities fence their writes
  # per shard, and moves their shards as with wholeShards. Set it if the entities neither share
  # state nor fence per shard. wholeShards and leasePerShard take precedence.
  splitShards: false
  # backoff is how long an entity stays stopped after a failure. Its messages wait, including those
  # that were in its mailbox and stash. The delay doubles with each consecutive failure. Default 200
  # ms to 10 s, but 10 ms to at most 1 s after a panic in the handling of an ask. That shorter delay
  # is reset when the entity answers an ask. A Max below 200 ms also lowers the default Min.
  backoff:
    # min and max are the first and the longest delay.
    min:
    max:
  # backups is the number of other hosts that keep a copy of each entity's warm state (see package
  # handoff): 0 or 1. With 1, an entity's answers wait until the copy is made, and whatever it has
  # answered survives the loss of any one node. That holds while the type has two or more hosts, all
  # with this setting, and until the entity is passivated. An entity with a PreStart or a PostStop
  # starts as soon as its state arrives on a new host. Start calls new once with a placeholder id,
  # to check that the actor has a warm state, and whether it has those hooks. Default 0.
  backups: 0
  # backupEvery is how long a change may wait for its copy if the entity sends nothing with its
  # Context, neither an answer nor a tell or a call. With save alone, it is how long a change waits
  # for its save if no answer does. Default 1 s.
  backupEvery: 1s
  # answerBeforeBackup sends answers at once, so that a state is copied only once in backupEvery. A
  # crash then loses the changes of that time, even if they were answered. Use it for large states
  # that change often. Default false.
  answerBeforeBackup: false
  # placement is the strategy that assigns shards to hosts. Default leastShards. It should be the
  # same on all nodes, because the coordinator uses its own node's placement.
  #placement:
  #  # One of the following.
  #  # leastShards assigns a shard to the host with the fewest shards relative to its weight, and
  #  # moves shards until the hosts' shares are proportional to their weights. Among hosts with equal
  #  # shares, it prefers the host with the fewest shards of other entity types, so that the totals
  #  # are balanced too. After hosts have joined or left, shards whose entities have long-running
  #  # work are the last to be moved. While a rolling update is about to replace some hosts,
  #  # unassigned shards go to the other hosts, and assigned shards don't move.
  #  leastShards:
  #    # absolute is the maximum number of shards that move at a time. 0 means that only relative
  #    # applies.
  #    absolute:
  #    # relative is the maximum fraction of all shards that move at a time, above 0 and up to 1.
  #    # Default 0.1. One shard may always move. While a shard moves, its entities don't answer: with
  #    # a higher value, a new node gets its share sooner; with a lower one, fewer shards are
  #    # interrupted at a time.
  #    relative: 0.1
  #  # consistentHashing places a shard by its number and the hosts' addresses and weights. Shards
  #  # with the same number are on the same node, whatever their type of entities, and few shards
  #  # move when hosts come and go. The hosts' shares follow their weights less closely than with
  #  # LeastShards.
  #  consistentHashing:
  #    # limit is the maximum number of shards that move at a time. Default 10.
  #    limit: 10
  #  # leastLoad moves shards by their measured load, until no host has much more or much less load
  #  # than the others, relative to its weight. Use it if entities differ widely, so that equal
  #  # numbers of shards don't mean equal work. While there is hardly any load, or a host doesn't
  #  # measure its load, it balances the numbers of shards as LeastShards does. Set it on all hosts.
  #  leastLoad:
  #    # memory makes the load of a shard the number of its running entities, as an estimate of their
  #    # memory use. By default the load is the time that the entities spend in Receive, which costs
  #    # two clock reads per message.
  #    memory: false
  #    # churn is the fraction of all shards that may be moved per minute to balance the load, above
  #    # 0 and up to 1. Default 0.25. With a higher value, placement adapts to a change of the load
  #    # sooner, but more entities have to recover.
  #    churn: 0.25
  # weight is the capacity of this node relative to the other hosts, 1 to 1 048 576, such as its
  # number of processors. Default 1. A node with twice the weight of another gets twice as many
  # shards from LeastShards and ConsistentHashing. Unlike most settings, it may differ between
  # nodes.
  weight: 1
  # rebalanceEvery is how often the coordinator checks whether shards should move. After a new host
  # has joined, it checks within retryEvery. Default 10 s.
  rebalanceEvery: 10s
  # removalMargin is the delay between declaring a host dead and giving its shards new hosts. By
  # then, a host that was wrongly declared dead has stopped its entities. Default 2.75 s, or more if
  # the cluster's settings need more; Start fails if the value is too low for those settings, see
  # cluster.Cluster.RemovalMargin. A higher value means a longer gap after a crash; with a lower
  # value, a node that stops late may run an entity for a moment beside its successor, whose epoch
  # is newer. With leases, the margin applies only if leasePerShard is set.
  removalMargin:
  # leases is an optional lease store; if it is set, each node hosts shards only while it holds a
  # lease of its own. The shards of a dead node then start elsewhere when its lease expires, instead
  # of after removalMargin. The lease is checked before each message. So if all nodes use the same
  # store, an entity doesn't begin to handle a message after its successor has started, even if the
  # old process was paused for a long time or has formed its own cluster. The drawback is that
  # sharding depends on the store: a node stops its shards if its lease expires while the store is
  # unreachable. Set leases on all nodes or on none, unless leaseFailover is also set.
  #leases:
  #  # One of the following.
  #  # etcd: keys in etcd.
  #  etcd:
  #    # endpoints are the addresses of etcd's members. List all members, so that the store can
  #    # switch to another one after a failure. Default "http://127.0.0.1:2379".
  #    endpoints:
  #    # prefix is the prefix of the keys. Default "troupe/lease/".
  #    prefix: troupe/lease/
  #    # user is the user name, if etcd requires one. It needs the right to read and write the keys.
  #    # Default: none.
  #    user:
  #    # passwordFile is a file with the password of user. It is read whenever user signs in.
  #    passwordFile:
  #    # tls configures connections over https, such as a certificate for this client. Default: the
  #    # authorities that the system trusts.
  #    tls:
  #      # certificate and key name the files with the certificate to present and its private key.
  #      # Both are read for each connection, so they can be replaced at any time.
  #      certificate:
  #      key:
  #      # authorities is the file with the certificates of the authorities to trust. A server reads
  #      # it for each connection, and a client only at startup. Default: those that the system
  #      # trusts.
  #      authorities:
  #      # serverName is the name that the server's certificate must have. Default: the host that is
  #      # called.
  #      serverName:
  #      # clientCertificates makes this server refuse clients that have no certificate issued by one
  #      # of the authorities.
  #      clientCertificates: false
  #  # kubernetes: leases of the Kubernetes API.
  #  kubernetes:
  #    # namespace is the namespace of the leases. Default: the namespace of this pod.
  #    namespace:
  #    # prefix is the name prefix of the Lease objects. Default "troupe-". It must begin with a
  #    # lower-case letter or a digit, and may have dashes, too.
  #    prefix: troupe-
  #    # api is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
  #    # container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
  #    api:
  #    # account is the folder with the files token, ca.crt and namespace of the service account.
  #    # They are read for each request, because tokens expire. Default: where Kubernetes mounts
  #    # them.
  #    account:
  #  # files: a folder on the machine that all nodes share.
  #  files:
  # leaseFailover reassigns the shards of an unresponsive host as soon as its lease expires, without
  # waiting for downing. Failover then takes 3.3 s, unless the host runs the coordinator. Use it for
  # persistent entities. It requires leases, whose TTL is then 3 s unless lease.WithTTL sets
  # another; for persistent entities and sagas, package troupe uses the journal's database as the
  # lease store. The drawback is that a process pause or a store outage of about 2.5 s restarts the
  # entities, and loses the messages in flight to them. The setting may be changed node by node, and
  # takes effect for a host when the coordinator's node has it too. Default false.
  leaseFailover: false
  # leasePerShard gives each shard a lease of its own, in place of one for each node. Use it if two
  # clusters share the store, and each is to host the shards that the other doesn't. Each shard then
  # costs the store ten reads and writes per TTL, and moves only as fast as the store answers. After
  # a crash, a shard's next host waits for removalMargin and then for a whole TTL. Set leasePerShard
  # on all nodes or on none.
  leasePerShard: false
  # retryEvery is the retry interval for unanswered protocol messages. Default 2 s. A lower value
  # recovers from lost messages sooner.
  retryEvery: 2s

# entityTypes overrides sharding for individual entity types, by the type's name. Each section
# accepts the same keys as sharding, and inherits the values that it doesn't set. The program
# applies a section by calling config.Entities.
entityTypes:
