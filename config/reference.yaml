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
  # stopBudget is the time that the process has for a stop, such as its grace period. Phases and
  # transfers of messages end early enough for the node to leave its cluster and close its stores
  # within that time, and System.Stop reports the work that was cut off. Default 0: each phase has
  # its full timeout, and a transfer extends its phase by about two minutes at most. The workers of
  # troupe.Workers may spend half of the budget on a backlog, or about 20 s without a budget.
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
  #    # strict ends the phases when a task fails or takes too long: the tasks of later phases don't
  #    # run, the actors stop, and System.Stop returns the error. Without strict the failure is only
  #    # logged.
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
  # the buffers of Troupe's components, in bytes. No queue may hold more than is left for the
  # others, so a single queue gets half. A further message for that queue becomes a dead letter with
  # the reason DropOverBudget; the runtime's own messages are never refused. Sizes are shallow; see
  # Sizer. By default the live heap decides instead: nothing is refused below a third of the limit
  # of memory (GOMEMLIMIT), and beyond that the queues that have filled the heap are refused first.
  # Without a limit of memory, or with a negative value, there is no limit. A higher value lets slow
  # actors fall further behind before messages are lost.
  mailboxBytes:
  # tenantKey is the key of the Metadata that names the tenant of a request. Under overload, the
  # asks of the tenants that send the most are then refused first, and a tenant within its fair
  # share keeps its answers. Requests without the key count as one tenant. Default empty: refusals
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
  #  # discovery finds the contact points.
  #  discovery:
  #    # One of the following.
  #    # static is a list of contact points that never changes.
  #    static:
  #    # dns finds contact points in the domain name system.
  #    dns:
  #      # name is the name to look up, such as "shop.default.svc.cluster.local", or for SRV records
  #      # "_bootstrap._tcp.shop.default.svc.cluster.local".
  #      name:
  #      # port is the port of the contact points. Default 0: Name has SRV records, which say the
  #      # port.
  #      port:
  #      # network is "ip4" or "ip6" to use addresses of that kind only. Default: both. Set it if
  #      # nodes have addresses on which they don't listen.
  #      network:
  #    # kubernetes finds contact points by asking the Kubernetes API, either for the pods with some
  #    # labels or for the pods of a service. Both include pods that aren't ready yet.
  #    kubernetes:
  #      # selector chooses pods by their labels, such as "app=shop". The pod's service account needs
  #      # the right to list pods.
  #      selector:
  #      # service chooses the pods of a service, instead of selector. They are found through its
  #      # EndpointSlices, which the service account needs the right to list. They show less than the
  #      # pods themselves, only addresses.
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
  #    # consul finds contact points in the catalog of Consul: all instances of a service, healthy or
  #    # not, because nodes must find each other before they are ready. Something else registers
  #    # them, such as the agent's configuration or Nomad. Instances that have died must be taken
  #    # out, for which Consul has DeregisterCriticalServiceAfter.
  #    consul:
  #      # service is the name of the service. It is required.
  #      service:
  #      # tag chooses only the instances with this tag. Default: all.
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
  #        # authorities is the file with the certificates of the authorities to trust. Default:
  #        # those that the system trusts.
  #        authorities:
  #        # serverName is the name that the server's certificate must have. Default: the host that
  #        # is called.
  #        serverName:
  #        # clientCertificates makes this server refuse clients without a certificate of one of the
  #        # authorities.
  #        clientCertificates: false
  #    # etcd finds contact points in etcd, version 3.4 or later. Each value below a prefix is one,
  #    # such as "10.0.0.4:8558". Nodes write theirs with Etcd.Register. The fields can't be changed
  #    # after the first use.
  #    etcd:
  #      # prefix is the prefix of the keys, such as "/shop/contact-points/". It is required.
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
  #        # authorities is the file with the certificates of the authorities to trust. Default:
  #        # those that the system trusts.
  #        authorities:
  #        # serverName is the name that the server's certificate must have. Default: the host that
  #        # is called.
  #        serverName:
  #        # clientCertificates makes this server refuse clients without a certificate of one of the
  #        # authorities.
  #        clientCertificates: false
  #    # firstOf: a list of discoveries; the first non-empty result is used.
  #    firstOf:
  #  # listen is the address on which this node answers other nodes' bootstrap probes, such as
  #  # ":8558". Default: none; package management then answers, or a server of the program that has
  #  # the Bootstrap at Path.
  #  listen:
  #  # required is how many nodes must answer, this one included, before one of them forms a cluster.
  #  # Default 2. Choose more than half of the nodes that start together: with fewer, two groups that
  #  # don't find each other form two clusters. A higher value makes a new cluster wait for more
  #  # nodes. While a cluster has fewer members, they go on asking the contact points.
  #  required: 2
  #  # joinOnly forbids this node to form a cluster. Set it on all nodes once there is a cluster that
  #  # must never be replaced by a new one. Default false.
  #  joinOnly: false
  #  # ignoreSilent lets this node form a cluster although some contact points don't answer. Default
  #  # false: they may belong to a cluster on the other side of a partition.
  #  ignoreSilent: false
  #  # stableMargin is how long the contact points must have stayed the same before a node forms a
  #  # cluster. Default 5 s. A higher value delays the first start; a lower one leaves less time for
  #  # nodes to hear of each other.
  #  stableMargin: 5s
  #  # lookupEvery is the time between two lookups. Default 1 s. After failures it grows, up to
  #  # stableMargin. A higher value delays the start; a lower one loads the directory.
  #  lookupEvery: 1s
  #  # lookupTimeout limits a lookup. Default 3 s. Together with lookupEvery it must not exceed
  #  # stableMargin.
  #  lookupTimeout: 3s
  #  # probeEvery is the time between two probes of a contact point, plus a random jitter of up to a
  #  # fifth. Default 1 s. A higher value delays joining.
  #  probeEvery: 1s
  #  # probeTimeout is how long a contact point may take to answer. Default 1 s, at most probeEvery.
  #  # With a lower value, slow nodes count as silent.
  #  probeTimeout: 1s
  #  # token is a secret that nodes send with their probes, as "Authorization: Bearer …". It must
  #  # have at least 16 bytes. Default: none; everybody gets an answer.
  #  token:
  #    # file is a file with the secret. White space at its ends doesn't count.
  #    file:
  #    # variable is the name of an environment variable with the secret, instead of file.
  #    variable:
  #  # tls encrypts probes and their answers. All nodes need it, or none. It has the certificate of
  #  # the node that answers, and the authorities that the node that asks trusts. Set its ServerName
  #  # if certificates don't name the addresses of the contact points. Default: none.
  #  tls:
  #    # certificate and key name the files with the certificate to present and its private key. Both
  #    # are read for each connection, so they can be replaced at any time.
  #    certificate:
  #    key:
  #    # authorities is the file with the certificates of the authorities to trust. Default: those
  #    # that the system trusts.
  #    authorities:
  #    # serverName is the name that the server's certificate must have. Default: the host that is
  #    # called.
  #    serverName:
  #    # clientCertificates makes this server refuse clients without a certificate of one of the
  #    # authorities.
  #    clientCertificates: false
  # zone is the region or data centre of this node: at most 63 letters, digits, - and _. The nodes
  # of a zone have seeds, a leader and a downing decision of their own, and run their own singletons
  # and shards; a zone that is cut off from the others goes on by itself. Seeds lists nodes of this
  # zone only. Default: all nodes are in one zone.
  zone:
  # otherZones are addresses of nodes in other zones, written as these nodes advertise them: at most
  # 64. One that answers is enough to find all zones. Default: none.
  otherZones:
  # roles are the roles of this node: at most 32 roles of at most 64 bytes each.
  roles:
  # appVersion is the version of the application on this node, such as "1.4.2". During a rolling
  # update, new shards go to the newest version. Default: none. See membership.CompareVersions.
  appVersion:
  # downing decides which nodes survive when some can't reach each other. It must be the same on all
  # nodes. Default: keepMajority with its defaults.
  #downing:
  #  # One of the following.
  #  # keepMajority keeps the side with more than half of the members or, of two equal halves, the
  #  # one with the lowest address. It is the default, with zero settings, and suits clusters whose
  #  # size changes. If no side has half of the members, all go down. With two members, the one with
  #  # the lower address survives a partition, and also a crash of the other. If it crashes itself,
  #  # the other goes down as well.
  #  keepMajority:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # role, if not empty, means that only members with this role count.
  #    role:
  #  # staticQuorum keeps a side that has a quorum: at least Size members. It is for clusters with a
  #  # fixed number of nodes: with more than 2·Size−1 members, two sides could both have a quorum,
  #  # so all members go down at the first partition.
  #  staticQuorum:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # size is the quorum, at least 1.
  #    size:
  #    # role, if not empty, means that only members with this role count.
  #    role:
  #  # keepOldest keeps the side of the oldest member, which hosts the singletons and coordinators,
  #  # so they don't have to move. Everything depends on that one node.
  #  keepOldest:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # evenIfAlone keeps the oldest member even if it is cut off from all others and there are at
  #    # least two of them. By default it goes down in that case: otherwise a crash of the oldest
  #    # member would take down all others.
  #    evenIfAlone: false
  #    # role, if not empty, means that only members with this role count, and the oldest of them
  #    # decides.
  #    role:
  #  # leaseMajority keeps the side that gets the cluster's lease, which at most one side can. The
  #  # side with the majority asks first and usually wins, but if all of it is dead, the rest carries
  #  # on. The strategy needs a store that all nodes can reach, even during a partition: a side that
  #  # can't reach it goes down.
  #  leaseMajority:
  #    # stableAfter and unstableFor set the delay before a downing decision. See Timing.
  #    stableAfter:
  #    unstableFor:
  #    # role, if not empty, means that only members with this role count.
  #    role:
  #    # minorityDelay is how much later than the majority a smaller side asks for the lease. Default
  #    # MinorityDelay. With a lower value, a minority is more likely to overtake a majority whose
  #    # leader decides late.
  #    minorityDelay: 2s
  #    # releaseAfter is how long the lease is kept after the members declared dead have been
  #    # removed. Default ReleaseAfter. It must be longer than the time that can pass between the
  #    # decisions of two sides. With a higher value, another partition soon afterwards may find the
  #    # lease still held by a node on one side.
  #    releaseAfter: 40s
  #  # all downs all members as soon as any of them is cut off. It is for small clusters that restart
  #  # quickly and must never split in two.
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
    # store holds the lease. All nodes must use the same store, and reach it even when they can't
    # reach each other. With any strategy, the store also keeps a second cluster of this name
    # unready while the first is running.
    #store:
    #  # One of the following.
    #  # etcd: keys in etcd.
    #  etcd:
    #    # endpoints are the addresses of etcd's members. Name all of them: a member that fails is
    #    # then replaced by the next. Default "http://127.0.0.1:2379".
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
    #      # authorities is the file with the certificates of the authorities to trust. Default:
    #      # those that the system trusts.
    #      authorities:
    #      # serverName is the name that the server's certificate must have. Default: the host that
    #      # is called.
    #      serverName:
    #      # clientCertificates makes this server refuse clients without a certificate of one of the
    #      # authorities.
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
    # ttl is how long the lease stays taken after its owner has died. Default 30 s.
    ttl:
  # proofOfDeath replaces a member as soon as its process has ended, instead of after the failure
  # detector, StableAfter and the removal margin. The proof is that the operating system has closed
  # an idle connection whose two ends see the same addresses and ports. Set proofOfDeath only if no
  # proxy between the nodes preserves both addresses and ports: the end of such a proxy would look
  # like the end of the node. The setting takes effect among the nodes that have it, so it can be
  # changed node by node. Default false.
  proofOfDeath: false
  # crashLoopDelay keeps one item of work, such as a durable message or a saga's step, from crashing
  # one host after another. If a host crashes while it repeats an item after an earlier crash, the
  # next attempt waits this long, plus up to half. The delay doubles with each further crash, up to
  # 16 times this value. Default 20 s; at most 1 h. Raise it if crashed nodes take longer to come
  # back. A lower value lets harmless work that was in progress at such a crash continue sooner.
  # With a negative value, this node delays nothing.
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
    # unreachable. Default 3 s. A higher value delays the detection of crashes by as much; a lower
    # one mistakes pauses of a process or the network for crashes. A node whose own timers run late
    # allows up to four times as much.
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
  # membership has the advanced settings of the membership protocol.
  membership:
    # settings are key-value pairs that are compared with the cluster's when this node joins. By
    # default, a key that both sides have must have the same value. At most 128 settings, each of at
    # most 1024 bytes.
    settings:
    #  -
    #    key:
    #    value:
    # compatibility says what happens if this node's settings conflict with the cluster's. Default:
    # Enforce.
    compatibility: enforce
    # minimum is how many members must be present before any becomes Up.
    minimum:
      # members is the number of members, whatever their role and status. It includes the node
      # itself.
      members: 0
      # roles is the number required for each role.
      roles:
    # listenFor is how long the first seed waits after its start before it forms a cluster. Members
    # of a cluster that has lost its seeds look for them several times in that period, and invite
    # those they find. Default 300 ms; negative: no wait. A higher value delays the first start of a
    # cluster. With a lower value, or on a slow network, a second cluster may form: see yieldFor.
    listenFor:
    # yieldFor is the age below which a cluster stops at once when it meets an older cluster with
    # the same name, unless that cluster is fenced or much smaller. All its nodes end with
    # Superseded, and join the other cluster when they restart. Above that age, a cluster gives way
    # after 30 s of contact, which a node that has only woken from a pause doesn't last. A cluster
    # that the journal has fenced ends at once. Default 10 s; negative: a cluster never gives way,
    # and never ends as a whole; see Always. The value must be the same on all nodes.
    yieldFor: 10s
    # seedTimeout is how long the first seed delays forming a cluster after enough seeds (see
    # formQuorum) have said that they are in no cluster. Default 2 s. It doesn't wait if every other
    # seed has said so or refused the connection. A higher value delays a start with dead seeds;
    # with a lower one, a slow seed may be overlooked.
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
  # remote has the advanced settings of remoting, such as its transport.
  remote:
    # listen is the "host:port" to accept connections at. An empty host means the loopback
    # interface; anything wider needs TLS, or secrets with plaintext. Port 0 means a free one.
    # Default "127.0.0.1:0".
    listen:
    # advertise is the "host:port" by which other nodes know and reach this one. It is required if
    # listen names all interfaces. Default: the address bound, with the host name if listen has one.
    advertise:
    # secrets are the secrets that all nodes share. Both ends of a connection prove to each other
    # that they know one before they read anything else. A node proves itself with the first and
    # accepts the second as well; see Remote.SetSecrets. At most two. A secret keeps untrusted peers
    # out but encrypts nothing. Default none: every node that reaches the port is let in.
    secrets:
    #  -
    #    # file is a file with the secret. White space at its ends doesn't count.
    #    file:
    #    # variable is the name of an environment variable with the secret, instead of file.
    #    variable:
    # plaintext permits listening beyond the loopback interface with a secret but without TLS.
    # Anyone on the network path can then read all traffic, and change it after the handshake.
    # Default false: Start refuses. It has no effect without a secret.
    plaintext: false
    # keysEvery is how often the files of keys are checked. Default 10 s. With a shorter time, a
    # revocation takes effect sooner.
    keysEvery: 10s
    # rotateEvery is how often this node replaces its outbound connections and revalidates all
    # certificates. Every peer then has to authenticate again, as after Remote.RotateConnections. It
    # applies where there are certificates or secrets. Default 24 h; negative: only when keys
    # change. Shorter limits how long a leaked key is of use.
    rotateEvery:
    # access says which nodes are members, clients or observers, and what each of them may do here.
    # Default: every node that is let in is a member.
    access:
      # default is the class of nodes that no certificate or secret assigns to one. Default Member.
      default: member
      # certificates assign classes by the names in certificates; the first match counts. If
      # TLS.Allow is set, it has to allow these nodes too.
      certificates:
      #  -
      #    # name is a pattern as in TLS.Allow.
      #    name:
      #    class: member
      # clientSecrets and observerSecrets are the secrets of clients and observers, as
      # Config.Secrets are the secrets of members. A client sets its secret as Config.Secrets on its
      # own node. At most two each, and only together with Config.Secrets. See Remote.SetSecretsOf.
      clientSecrets:
      #  -
      #    # file is a file with the secret. White space at its ends doesn't count.
      #    file:
      #    # variable is the name of an environment variable with the secret, instead of file.
      #    variable:
      observerSecrets:
      #  -
      #    # file is a file with the secret. White space at its ends doesn't count.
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
      # select lists the classes that may send to selections (actor.System.Select). These reach
      # every actor here, whatever exported says. Default none.
      select:
      # spawn lists the classes that may start the actors offered by Remote.Offer. Default none.
      spawn:
    # transport is the network transport between nodes. Default transport.TCP, which encrypts if its
    # TLS is set.
    #transport:
    #  # dialTimeout bounds one attempt to connect. Default 5 s.
    #  dialTimeout: 5s
    #  # writeTimeout is how long the other end may accept none of the written bytes before the
    #  # connection is given up. Default 10 s.
    #  writeTimeout: 10s
    #  # poll is how long a connection keeps polling after data has arrived, before its thread
    #  # sleeps. Messages that follow each other that closely arrive sooner, because no thread has to
    #  # be woken. Default 0: up to 100 µs, while that mostly finds something and no other
    #  # connection is receiving. A positive time is always spent: each connection with traffic keeps
    #  # a processor busy for that long, which slows everything down on machines with few processors.
    #  # Negative: don't poll. It takes effect on Linux, and without TLS.
    #  poll:
    #  # tls encrypts all connections and makes both ends prove who they are. Default nil: neither.
    #  tls:
    #    # certificate and key name the files with this node's certificate and private key.
    #    certificate:
    #    key:
    #    # authorities is the file with the certificates of the authorities to trust.
    #    authorities:
    #    # revocations is a file with the lists of revoked certificates. Default: none.
    #    revocations:
    #    # allow are patterns, one of which must match a name in the other end's certificate, such as
    #    # "*.shop.internal". Default empty: every certificate that an authority has issued.
    #    allow:
    # frameMax is the largest message that travels on the ordinary connections. Both nodes must
    # allow its size. Larger frames delay the messages behind them and let a peer claim more memory.
    # At least 4 KiB. Default 256 KiB.
    frameMax: 256KiB
    # largeMax is the largest message that is sent or accepted at all. Both nodes must allow its
    # size. Messages larger than frameMax travel in parts on a separate connection. They keep their
    # order with the other messages for their receiver, and don't delay other receivers. A node
    # grants all its peers together room for four such messages at a time. Types have their own
    # limits, see codec.MaxSize. Default 64 MiB; negative: none are sent or accepted.
    largeMax: 64MiB
    # largeBufferMax is how many bytes of large messages may wait for one node; 256 messages at
    # most. Default largeMax.
    largeBufferMax:
    # largeTo are paths of actors whose messages all travel on the connection for large messages,
    # whatever their size. That saves round trips if sizes alternate. "/user/images/*" means all
    # children, "/user/images/**" everything below. At most 64. Default none.
    largeTo:
    # connections is how many connections carry ordinary messages to one node. A receiver always
    # uses the same one, so its messages keep their order; all entities of a type count as one
    # receiver. More connections let a node with many processors decode in parallel; they share
    # bufferMax. From 1 to 16. Default 1.
    connections:
    # compressFrom is the minimum size of bodies to compress (s2), if that makes them smaller and
    # the other node accepts it. Lower saves network and costs processor time. Default 1 KiB;
    # negative: never, and nothing compressed is accepted.
    compressFrom: 1KiB
    # backpressureTimeout is how long Tell waits when the buffer for a node is full and the node
    # takes no messages. While the node takes messages, however slowly, Tell waits as long as it has
    # to, so nothing is lost by sending too fast. Once a node has taken none for this long, Tell
    # doesn't wait for it again until it does. TryTell and Ask never wait. Default 500 ms; negative:
    # Tell doesn't wait either.
    backpressureTimeout:
    # bufferMax is the size of the outbound buffer for ordinary messages to one node. When the
    # buffer is full, Tell waits (see backpressureTimeout) and TryTell returns
    # actor.ErrBackpressure. Asks and their answers may exceed a full buffer by a quarter. Larger
    # hides slow nodes for longer, and costs up to twice as much memory for each of them. Default 4
    # MiB.
    bufferMax: 4MiB
    # controlBufferMax is the size of the outbound buffer for control messages to one node. Default
    # 8 MiB.
    controlBufferMax: 8MiB
    # memoryMax is the memory budget of this process. While a garbage collection would leave less
    # than a tenth of it free, user messages from other nodes become dead letters here, with the
    # reason DropOverloaded, and their askers get actor.ErrOverloaded. Control and system messages,
    # types registered with codec.HighPriority and answers to asks of this node still pass. Other
    # messages pass again once 15 % are free, after a second at least; see Overloaded. Lower leaves
    # more to other processes, and refuses sooner. Default: the limit that the system's Memory has
    # (GOMEMLIMIT) when remoting starts. If there is none, or memoryMax is negative, nothing is
    # refused.
    memoryMax:
    # handshakeTimeout bounds connecting and the handshake. Default 5 s.
    handshakeTimeout: 5s
    # frameTimeout is how long a frame may take from its first byte to its last. A connection that
    # exceeds it is closed after once to twice that time. Shorter ends slow attackers sooner, and
    # slow networks too. Default 10 s.
    frameTimeout: 10s
    # acceptRate is how many connections are accepted each second, half as many from one host.
    # Connections beyond that are closed at once, and their nodes try again. Lower spares the
    # processor, higher lets more nodes start at the same moment. Default 200; negative: no limit.
    acceptRate: 200
    # deliverBy is how long messages wait for a connection before they become dead letters. Longer
    # survives longer outages, and delivers older messages after them. Default 20 s.
    deliverBy: 20s
    # giveUpAfter is how long system messages (watch, terminated, stop) may stay unacknowledged
    # before the peer is quarantined. Default 10 min, or 24 h in a cluster with zones.
    giveUpAfter:
    # reconnectMax is the longest pause between attempts to connect. The first pause is 50 ms, each
    # further one twice as long, less a random part of up to half. Shorter finds a node that is back
    # sooner, and bothers one that isn't more often. Default 1 s.
    reconnectMax: 1s
    # streamTimeout detects connections that stay open but deliver nothing, as behind a faulty
    # proxy. The kernel doesn't notice such a fault. streamTimeout is the time between pings on
    # connections in use; a connection whose ping stays unanswered for as long is replaced. Shorter
    # loses less, but must leave enough time for bufferMax bytes to get through the slowest line.
    # Default 1 min.
    streamTimeout: 1m
    # idleAfter is how long a connection without traffic stays open. It is closed within twice that
    # time. Shorter frees sockets sooner, and the next message waits for a handshake. Default 5 min.
    idleAfter: 5m
    # forgetAfter is how long a peer may be idle before this node checks that the peer still exists.
    # A peer that doesn't answer is declared gone. After twice that time its address is forgotten,
    # together with the incarnations there that were declared gone: if one of them were still alive,
    # it would be let in again. Connected nodes and members of a cluster are not probed. Shorter
    # frees the memory of nodes that come and go sooner. Once 10 000 addresses are known, nodes idle
    # for twice idleAfter are probed at once. Default 6 h.
    forgetAfter: 6h
    # heartbeat is the time between heartbeats to nodes with watched actors. Shorter finds deaths
    # sooner and costs traffic. Default 1 s.
    heartbeat: 1s
    # acceptablePause is how much longer than usual a node's heartbeats may be missing before it is
    # declared dead. Longer tolerates longer stalls, and finds deaths later by as much. Default 10
    # s.
    acceptablePause: 10s
    # flushTimeout is how long Remote.Flush and Remote.Close wait while no peer accepts any
    # messages. Then it bounds, at 1 s or more, the end of connections. Longer tolerates longer
    # pauses of other nodes, and delays the stop if one is dead. Default 1 s. With the default,
    # Flush on a member of a cluster waits as long as the failure detector does.
    flushTimeout: 1s

# management configures access over HTTP, for management.Start.
management:
  # listen is the address to serve on. Default "127.0.0.1:8558".
  listen: 127.0.0.1:8558
  # advertise is the address by which others reach the management, such as
  # "shop-1.example.com:8558", if that isn't listen: behind a proxy, in a container, or if listen
  # names no host. Requests for its host are accepted, and Server.Advertised returns it, for
  # directories. Default: the address that listen has led to.
  advertise:
  # socket is the path of a Unix socket to serve on as well. Only the user of this process, and
  # root, can connect to it, and they send no token. It works only if token is set, and only with
  # Start, not with Handler. Default: none.
  socket:
  # token is the secret that authenticates clients. A client sends it as "Authorization: Bearer
  # …", or as the password of basic authentication with any user name. It must have at least 16
  # bytes. Without one, only health, metrics and an empty dashboard are served, and other nodes get
  # no answers either.
  #token:
  #  # file is a file with the secret. White space at its ends doesn't count.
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
  # hosts are the names by which clients reach the node, besides its addresses and "localhost".
  # Requests for other hosts are refused, because another site may have tricked a browser into
  # sending them.
  hosts:
  # tls configures encryption. Default nil: none.
  #tls:
  #  # certificate and key name the files with the certificate to present and its private key. Both
  #  # are read for each connection, so they can be replaced at any time.
  #  certificate:
  #  key:
  #  # authorities is the file with the certificates of the authorities to trust. Default: those that
  #  # the system trusts.
  #  authorities:
  #  # serverName is the name that the server's certificate must have. Default: the host that is
  #  # called.
  #  serverName:
  #  # clientCertificates makes this server refuse clients without a certificate of one of the
  #  # authorities.
  #  clientCertificates: false
  # certificates are the names in client certificates that give access without a token. TLS has to
  # ask for certificates and verify them. Default: every client needs the token.
  certificates:
  # accepted are the doctor's rules to silence on this node, such as "one-seed". See package
  # management/doctor. Default: none.
  accepted:
  # reportsIn is a folder to which the node writes a diagnostics archive if it ends without leaving,
  # as when it is downed. It needs token. Default: none is written.
  reportsIn:
  # reportOn is a signal, such as SIGUSR1, that makes the node write to reportsIn. SIGQUIT is
  # refused, because it makes Go print all stacks and end the process, and so are those that stop a
  # node. It needs reportsIn. Default: none.
  #reportOn:
  # checkTimeout limits the total time of a request's health checks. Default 1 s.
  checkTimeout: 1s
  # eventsMax is how many clients may listen to events at the same time. Default 100.
  eventsMax: 100

# sharding has what all types of entities have in common.
sharding:
  # role is the role of the nodes that host entities; "" means all nodes. A node without the role
  # only sends. Start sharding under this name on every node of the role: a node that omits this
  # call hosts no shards, and no entity runs while that node is the oldest.
  role:
  # shards is the number of shards that the entities are divided into. Default 128. Ten times the
  # largest number of hosts is a good value: with fewer, hosts get unequal shares; with many more,
  # the coordinator has more to do. Shards can't change while any node of the cluster is running;
  # remembered entities survive a change between runs.
  shards: 128
  # proxyOnly makes this node send to entities without hosting any, whatever its roles.
  proxyOnly: false
  # passivateAfter is how long an entity may be idle before it is stopped; the stop may come up to
  # 50 % later. Default 2 minutes; negative means never. A higher value keeps more entities in
  # memory; with a lower one, entities are started more often. Unless the value is negative, idle
  # persistent entities also stop when three quarters of the memory are in use.
  passivateAfter: 2m
  # workMax is how long after its last message running work keeps an entity from being idle: calls
  # of actor.Go, actor.GoWith and actor.AskThen that its messages have caused. After that time the
  # work has handOffTimeout to end. Default 1 hour. A higher value suits longer jobs, but an entity
  # with an endless loop stays for as long.
  workMax: 1h
  # entitiesMax is how many entities may run on this node. Default 0: any number. At the limit, the
  # node stops an entity, chosen by passivation, before it starts another entity. The limit is
  # divided equally among the node's shards. A higher value means that more messages find their
  # entity running, but takes more memory.
  entitiesMax: 0
  # passivation chooses the entity to stop when entitiesMax is reached. Default lru.
  #passivation:
  #  # One of the following.
  #  # lru stops the entity that has had no message for the longest time. It suits most loads, but
  #  # fails if more entities than may run get messages in turn.
  #  lru:
  #  # segmentedLRU is LRU in two parts. An entity begins in the first part, and its second message
  #  # moves it to the protected part, where entities that were used only once can't displace it.
  #  segmentedLRU:
  #    # protected is the share of the protected part, above 0 and below 1. Default 0.8. A higher
  #    # value favours frequently used entities, and a lower value favours new entities.
  #    protected: 0.8
  #  # mru stops the entity that had the most recent message before the new one. It suits loads that
  #  # cycle through more entities than may run, and hardly any others.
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
  #    # window is the initial share of the window, above 0 and up to 1. Default 0.01.
  #    window: 0.01
  # bufferMax is how many messages may wait on this node, in total, for a shard's host to be known
  # or an entity to start. Default 100 000. A single entity gets at most half of the buffer, and a
  # single shard without a known host at most three quarters. The excess becomes dead letters with
  # the reason "buffer full". Unhandled messages that move with their shard don't count. A higher
  # value bridges longer outages, but takes more memory.
  bufferMax: 100000
  # handOffTimeout is how long the entities of a host that leaves or drains may take to finish their
  # mailboxes, their stashes and the work of actor.Go and actor.AskThen; the timeout also limits
  # those two calls when an entity is passivated. Default 8 s, or less if the node's shutdown allows
  # less. After the timeout an entity is stopped, and its remaining messages follow it. If an entity
  # still doesn't return from Receive, it starts nowhere else, and a node that is leaving stays in
  # the cluster until the entity has returned or the process has ended. Start fails if a hand-off
  # doesn't fit into the timeout of actor.PhaseClusterShardingRegion.
  handOffTimeout:
  # lingerTimeout is how long a busy entity may go on at its former host, when its shard has moved
  # for balance or by Sharding.Move. Its work is then cancelled, as soon as its newest work has had
  # handOffTimeout. Default 0: no limit, so the entity stays until it is at rest. A lower value
  # relieves a busy host sooner, but interrupts more work; a value below handOffTimeout counts as
  # handOffTimeout.
  lingerTimeout:
  # wholeShards makes a shard move only when all its entities have stopped, so that they never run
  # on two nodes. Use it if entities share state or a fence by shard. Idle entities then wait for
  # their busy neighbours, and a rebalance leaves a shard where it is if the shard hasn't stopped
  # within 30 % of handOffTimeout. leasePerShard implies wholeShards.
  wholeShards: false
  # splitShards lets busy entities stay behind when their shard moves, even if the entities have
  # called Entity.Shard and know their epoch. Set it if they share neither state nor a fence by
  # shard. wholeShards and leasePerShard take precedence.
  splitShards: false
  # backoff is how long an entity stays stopped after a failure; its messages wait, including those
  # that were in its mailbox and stash. The pause doubles with every failure. An answered ask resets
  # the default for panics in asks. Default 200 ms to 10 s, but 10 ms to at most 1 s after a panic
  # in the handling of an ask. A Max below 200 ms also lowers the default Min.
  backoff:
    # min and max are the first and the longest delay.
    min:
    max:
  # placement decides which hosts have which shards. Default leastShards. It should be the same on
  # all nodes, because the coordinator uses its own node's placement.
  #placement:
  #  # One of the following.
  #  # leastShards gives a shard to the host with the fewest shards for its weight, and moves shards
  #  # until the hosts' shares are in proportion to their weights. Among hosts with equal shares it
  #  # prefers the host with the fewest shards of other types, so the sums are even too. When hosts
  #  # have come or gone, it moves the shards whose entities have long work last. While some hosts
  #  # are outdated, unassigned shards go to the other hosts, and assigned shards don't move.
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
  #  # for its weight than the others. It is for types whose entities differ widely, so that equal
  #  # numbers of shards aren't equal work. While there is hardly any load, or a host doesn't measure
  #  # its load, the numbers of shards decide as with LeastShards. Set it on all hosts.
  #  leastLoad:
  #    # memory makes the load of a shard the number of its running entities, which stands for their
  #    # memory. By default the load is the time that the entities spend in Receive, which costs two
  #    # readings of the clock for each message.
  #    memory: false
  #    # churn is the fraction of all shards that may move for their load in a minute, above 0 and up
  #    # to 1. Default 0.25. With a higher value, the hosts follow a change of the load sooner, but
  #    # more entities have to recover.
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
  # value, a paused process may run an entity for a moment beside its successor, whose epoch is
  # newer. With leases, the margin applies only if leasePerShard is set.
  removalMargin:
  # leases is a store of leases, one for each node. A node hosts shards only while it has its lease,
  # and the shards of a dead node start elsewhere when its lease has run out, instead of after
  # removalMargin. The lease is checked before each message. So if all nodes use the same store, an
  # entity begins no message after its successor has started, even if the old process was paused for
  # long or has formed its own cluster. The price is that sharding depends on the store: a node
  # stops its shards if its lease expires while the store is unreachable. Set leases on all nodes or
  # on none, unless leaseFailover is set with it.
  #leases:
  #  # One of the following.
  #  # etcd: keys in etcd.
  #  etcd:
  #    # endpoints are the addresses of etcd's members. Name all of them: a member that fails is then
  #    # replaced by the next. Default "http://127.0.0.1:2379".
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
  #      # authorities is the file with the certificates of the authorities to trust. Default: those
  #      # that the system trusts.
  #      authorities:
  #      # serverName is the name that the server's certificate must have. Default: the host that is
  #      # called.
  #      serverName:
  #      # clientCertificates makes this server refuse clients without a certificate of one of the
  #      # authorities.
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
  # leaseFailover gives the shards of a silent host new homes as soon as its lease has run out,
  # without waiting for downing: after 3.3 s, unless the host runs the coordinator. Use it for
  # persistent entities. It needs leases, whose TTL is then 3 s unless lease.WithTTL sets another;
  # package troupe gives persistent entities and sagas the leases of their journal's database. The
  # price is that a pause of a process or an outage of the store of about 2.5 s restarts the
  # entities, and loses the messages on their way to them. It may be turned on and off node by node,
  # and takes effect for a host when the coordinator's node has it too. Default false.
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

# entityTypes has a section for each type of entities that differs from sharding, by the type's
# name. A section has the keys of sharding, and takes from sharding what it doesn't mention. The
# program applies it with config.Entities.
entityTypes:
