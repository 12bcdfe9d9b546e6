openapi: 3.1.0
info:
  title: Management of a Troupe node
  version: v1
  description: >-
    Paths outside of /api are those of Akka Management. Bodies get new fields, but lose none.
    Health and metrics need no credentials, everything else needs the token. Requests that change
    something are refused unless the node was started with management.writes. Their fields may be sent in the query,
    as a form, as multipart/form-data or as a JSON object.
servers:
  - url: http://127.0.0.1:8558
security:
  - token: []
  - password: []

paths:
  /alive:
    get: {summary: Whether the process works, security: [], responses: {"200": {$ref: "#/components/responses/text"}, "500": {$ref: "#/components/responses/text"}}}
  /ready:
    get: {summary: Whether the node should get requests, security: [], responses: {"200": {$ref: "#/components/responses/text"}, "500": {$ref: "#/components/responses/text"}}}
  /startup:
    get: {summary: The same as /ready, security: [], responses: {"200": {$ref: "#/components/responses/text"}, "500": {$ref: "#/components/responses/text"}}}
  /metrics:
    get: {summary: Metrics for Prometheus, security: [], responses: {"200": {$ref: "#/components/responses/text"}}}

  /cluster:
    put:
      summary: Keeps shards and singletons from moving, before all nodes are stopped, or declares a whole zone dead
      requestBody: {$ref: "#/components/requestBodies/prepare"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/message"}}
  /cluster/members:
    get:
      summary: Members, leader, oldest, and who can't reach whom
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The members, content: {application/json: {schema: {$ref: "#/components/schemas/Members"}}}}
        default: {$ref: "#/components/responses/message"}
    post:
      summary: Joins the cluster of another node
      requestBody: {$ref: "#/components/requestBodies/join"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/message"}}
  /cluster/members/{address}:
    parameters: [{$ref: "#/components/parameters/address"}]
    get:
      summary: One member
      responses:
        "200": {description: The member, content: {application/json: {schema: {$ref: "#/components/schemas/Member"}}}}
        default: {$ref: "#/components/responses/message"}
    put:
      summary: Makes the member leave, or declares it dead
      requestBody: {$ref: "#/components/requestBodies/operate"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/message"}}
    delete:
      summary: Makes the member leave
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/message"}}
  /cluster/domain-events:
    get:
      summary: The current members as events, and then each new cluster event
      parameters:
        - {name: type, in: query, description: "A type of event, MemberEvent, ReachabilityEvent or DataCenterReachabilityEvent. May be repeated", schema: {type: string}, example: MemberEvent}
      responses:
        "200": {description: "Server-sent events whose data is an Event, with these fields of Akka Management: member.uniqueAddress, member.dataCenter, address, previousStatus, dataCenter", content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/message"}
  /cluster/shards:
    get:
      summary: The types of entities that are started on this node
      responses:
        "200":
          description: Their names
          content: {application/json: {schema: {type: object, required: [entityTypeKeys], properties: {entityTypeKeys: {type: array, items: {type: string}}}}}}
        default: {$ref: "#/components/responses/message"}
  /cluster/shards/{type}:
    get:
      summary: The shards of a type on this node
      parameters: [{$ref: "#/components/parameters/type"}]
      responses:
        "200": {description: The shards, content: {application/json: {schema: {$ref: "#/components/schemas/LocalShards"}}}}
        default: {$ref: "#/components/responses/message"}
  /bootstrap/seed-nodes:
    get:
      summary: Members through which others can join
      responses:
        "200": {description: The members, content: {application/json: {schema: {$ref: "#/components/schemas/SeedNodes"}}}}
        default: {$ref: "#/components/responses/message"}
  /loglevel/{library}:
    parameters:
      - {name: library, in: path, required: true, description: Any name, schema: {type: string}, example: logback}
      - {name: logger, in: query, description: "The path of an actor; the whole node without it, or with ROOT", schema: {type: string}, example: /user/shop}
      - {$ref: "#/components/parameters/node"}
    get:
      summary: The minimum level of logged lines
      responses: {"200": {$ref: "#/components/responses/text"}, default: {$ref: "#/components/responses/message"}}
    put:
      summary: Changes the level
      parameters:
        - {name: level, in: query, required: true, schema: {type: string, enum: [TRACE, DEBUG, INFO, WARN, ERROR, "OFF", DEFAULT]}, example: DEBUG}
      responses: {"200": {$ref: "#/components/responses/text"}, default: {$ref: "#/components/responses/message"}}

  /api/v1/nodes:
    get:
      summary: Statistics of all members
      parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/offset"}]
      responses:
        "200": {description: A page of members, content: {application/json: {schema: {$ref: "#/components/schemas/Nodes"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/servers:
    get:
      summary: Where the members serve their dashboards, and which of them show stored events
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: "The servers of all members, or of the given one", content: {application/json: {schema: {$ref: "#/components/schemas/Servers"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/figures:
    get:
      summary: Statistics of this node
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The figures, content: {application/json: {schema: {$ref: "#/components/schemas/Figures"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/events:
    get:
      summary: The latest events of the cluster, newest first
      parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The events
          content: {application/json: {schema: {type: object, required: [events], properties: {events: {type: array, items: {$ref: "#/components/schemas/Event"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/actors:
    get:
      summary: The actors of this node, as a tree or those that are furthest behind
      parameters:
        - {name: under, in: query, description: The path of the topmost actor, schema: {type: string}, example: /user}
        - {name: depth, in: query, description: How many levels; 0 for all, schema: {type: integer}, example: 0}
        - {name: sort, in: query, description: "Highest first, in place of the order of the tree; not with offset", schema: {type: string, enum: [waiting, oldest, processed, restarts]}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/offset"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of actors, content: {application/json: {schema: {$ref: "#/components/schemas/Actors"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/actors/{path}:
    get:
      summary: One actor, with the state that it reports. The path of a ref to an entity, sharding/TYPE/ID, leads to the entity on any node
      parameters:
        - {name: path, in: path, required: true, description: "The actor's path, whose slashes stay as they are", schema: {type: string}, example: user/shop}
        - {name: partial, in: query, description: "true: a state that JSON can't hold is shown in part, instead of stateError", schema: {type: boolean}}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: The actor, content: {application/json: {schema: {$ref: "#/components/schemas/Inspection"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Stops an actor below /user after the message that it is handling
      parameters:
        - {name: path, in: path, required: true, schema: {type: string}, example: user/shop}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/stop"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/asks/{path}:
    put:
      summary: Sends a message to an actor and waits for its answer
      parameters:
        - {name: path, in: path, required: true, description: "The actor's path, whose slashes stay as they are", schema: {type: string}, example: user/till}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/send"}
      responses:
        "200": {description: Its answer, content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/dead-letters:
    get:
      summary: How many messages were lost, by reason, and the latest of them
      parameters: [{$ref: "#/components/parameters/limit"}, {$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The dead letters, content: {application/json: {schema: {$ref: "#/components/schemas/DeadLetters"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/dead-letter-reasons:
    get:
      summary: What each reason for dead letters means, and whether to act
      responses:
        "200":
          description: The reasons
          content: {application/json: {schema: {type: object, required: [reasons], properties: {reasons: {type: array, items: {$ref: "#/components/schemas/Reason"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/shards:
    get:
      summary: Statistics of each type of entities on this node
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The types
          content: {application/json: {schema: {type: object, required: [types], properties: {types: {type: array, items: {$ref: "#/components/schemas/Region"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/shards/{type}:
    get:
      summary: Which node hosts which shards of a type
      parameters: [{$ref: "#/components/parameters/type"}, {$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The nodes, content: {application/json: {schema: {$ref: "#/components/schemas/Hosts"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Moves all shards of a type away from a node, allows it to host shards again, or moves one shard to another node
      parameters: [{$ref: "#/components/parameters/type"}, {$ref: "#/components/parameters/node"}]
      requestBody: {$ref: "#/components/requestBodies/drain"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/remembered/{type}:
    parameters:
      - {name: type, in: path, required: true, description: A type of entities that are remembered, schema: {type: string}, example: lamp}
      - {$ref: "#/components/parameters/node"}
    get:
      summary: Compares the store of remembered entities with those that a node runs
      description: The node reads the store again, for a minute at most. Entities that are to start for the first time wait while their shard is read.
      responses:
        "200": {description: What differs, content: {application/json: {schema: {$ref: "#/components/schemas/Remembered"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Also makes the store agree with the entities that run
      requestBody: {$ref: "#/components/requestBodies/rebuild"}
      responses:
        "200": {description: What was changed, content: {application/json: {schema: {$ref: "#/components/schemas/Remembered"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/entities/{type}/{id}:
    get:
      summary: Where an entity is, as far as this node knows, and its host, state, reminders, stuck messages and history
      description: >-
        Starts, claims and changes nothing. The parts are read at the same time, for 5 s at most, and a part that fails has its own error.
        Unless the request names a node, a node that can't host the type has the parts read by a member that can.
      parameters:
        - {$ref: "#/components/parameters/type"}
        - {name: id, in: path, required: true, schema: {type: string}, example: ada}
        - name: include
          in: query
          description: >-
            all, or some of place, source, host, state, reminders, stuck and history, with commas between them. Without it, a node whose management has
            a journal adds the state to the place, and other nodes answer only with the place
          schema: {type: string}
          example: all
        - {name: at, in: query, description: The number of the event after which the state is wanted; the latest state without it, schema: {type: integer}}
        - {name: before, in: query, description: "The history ends before this number, such as the value of earlier on the last page; the latest events without it", schema: {type: integer}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: The place and the parts, content: {application/json: {schema: {$ref: "#/components/schemas/Place"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Sends a message to an entity and waits for its answer, or stops the entity
      parameters:
        - {$ref: "#/components/parameters/type"}
        - {name: id, in: path, required: true, schema: {type: string}, example: ada}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/sendOrStop"}
      responses:
        "200": {description: "Its answer; for Stop, a Message instead", content: {application/json: {schema: {$ref: "#/components/schemas/Answer"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/busiest:
    get:
      summary: The 20 entities and shards of this node that handle the most messages, measured for a second, and the 20 entities for which the most messages wait
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The busiest first
          content: {application/json: {schema: {type: object, required: [node, entities, shards], properties: {node: {type: string}, entities: {type: array, items: {$ref: "#/components/schemas/Load"}}, shards: {type: array, items: {$ref: "#/components/schemas/Load"}}, backlogs: {type: array, items: {$ref: "#/components/schemas/Load"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/singletons:
    get:
      summary: Where the singletons run that were started on this node
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The singletons
          content: {application/json: {schema: {type: object, required: [singletons], properties: {singletons: {type: array, items: {$ref: "#/components/schemas/Singleton"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/ddata:
    get:
      summary: The distributed data of this node
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The data
          content: {application/json: {schema: {type: object, required: [data], properties: {data: {type: array, items: {$ref: "#/components/schemas/Data"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/ddata/{name}:
    get:
      summary: The keys of distributed data
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: stock}
        - {name: prefix, in: query, description: What the keys begin with, schema: {type: string}, example: pen}
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of keys, content: {application/json: {schema: {$ref: "#/components/schemas/Keys"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/ddata/{name}/{key}:
    get:
      summary: The value that this node has for a key. It needs the setting management.values
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: stock}
        - {name: key, in: path, required: true, schema: {type: string}, example: pens}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: The value, content: {application/json: {schema: {$ref: "#/components/schemas/Value"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/services:
    get:
      summary: Services of the receptionist, with their actors on all nodes
      parameters:
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of services, content: {application/json: {schema: {$ref: "#/components/schemas/Services"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/topics:
    get:
      summary: Topics of the receptionist, with their subscribers on this node
      parameters:
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of topics, content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/topics/{topic}:
    put:
      summary: Publishes a message to the topics with this name that accept its type
      parameters:
        - {name: topic, in: path, required: true, schema: {type: string}, example: prices}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/send"}
      responses: {"200": {$ref: "#/components/responses/message"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/persistence:
    get:
      summary: The persistence ids in the journal
      parameters:
        - {name: prefix, in: query, description: What the ids begin with, schema: {type: string}, example: cart/}
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of ids, content: {application/json: {schema: {$ref: "#/components/schemas/PersistenceIDs"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/persistence/{id}:
    get:
      summary: The stored events of a persistence id
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, example: cart%2Fada}
        - {name: from, in: query, description: "The number of the first event, such as the value of next on the previous page; the latest events without it", schema: {type: integer}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: A page of events, content: {application/json: {schema: {$ref: "#/components/schemas/StoredEvents"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/persistence-problems:
    get:
      summary: Checks all stored events and snapshots for damage, without applying event adapters
      parameters:
        - {name: prefix, in: query, description: What the persistence ids begin with, schema: {type: string}, example: cart/}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/node"}
      responses:
        "200": {description: The problems, content: {application/json: {schema: {$ref: "#/components/schemas/JournalProblems"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/leases:
    get:
      summary: The leases that this node holds or waits for
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The leases
          content: {application/json: {schema: {type: object, required: [leases], properties: {leases: {type: array, items: {$ref: "#/components/schemas/Lease"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/projections:
    get:
      summary: The projections of all nodes, or of one
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The projections, content: {application/json: {schema: {$ref: "#/components/schemas/Projections"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/projections/{name}:
    put:
      summary: Pauses, resumes or rewinds a projection, or skips its failing event, on whichever node it runs
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: sales}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/project"}
      responses:
        "200": {description: Its new state, content: {application/json: {schema: {$ref: "#/components/schemas/Projection"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/feeds:
    get:
      summary: The feeds of all nodes, or of one, with their partitions
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The feeds, content: {application/json: {schema: {$ref: "#/components/schemas/Feeds"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/feeds/{name}:
    put:
      summary: Resumes a partition of a feed, or skips the record at which it has stopped or stalled, on whichever node has it
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}, example: payments}
        - {$ref: "#/components/parameters/node"}
      requestBody: {$ref: "#/components/requestBodies/feed"}
      responses:
        "200": {description: The feed on the partition's node, content: {application/json: {schema: {$ref: "#/components/schemas/Feed"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/outboxes:
    get:
      summary: The backlog of durable messages by the type of their senders, with the stuck receivers
      parameters: [{name: node, in: query, description: Limits the request to the couriers on this member, schema: {type: string}}]
      responses:
        "200": {description: The outboxes, content: {application/json: {schema: {$ref: "#/components/schemas/Outboxes"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/outboxes/refused:
    get:
      summary: The latest dead letters, in the outbox of the type that has refused them
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The dead letters, content: {application/json: {schema: {$ref: "#/components/schemas/MessageQueues"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/outboxes/receivers/{receiver}:
    parameters:
      - {name: receiver, in: path, required: true, description: The type and the id, schema: {type: string}, example: account/42}
      - {name: senders, in: query, description: The type of the senders. A change needs it if the receiver is stuck in several outboxes, schema: {type: string}}
      - {name: node, in: query, description: Limits the request to the couriers on this member, schema: {type: string}}
    get:
      summary: The first durable messages that wait for a receiver, without their content
      responses:
        "200": {description: The messages, content: {application/json: {schema: {$ref: "#/components/schemas/MessageQueues"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Retries or rejects the durable messages that wait for a receiver, on whichever node runs their courier
      requestBody: {$ref: "#/components/requestBodies/outbox"}
      responses:
        "200": {description: What has happened, content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/sagas:
    get:
      summary: The types of sagas, with the statistics of all nodes or of one, and their limits
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The types, content: {application/json: {schema: {$ref: "#/components/schemas/SagaTypes"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/sagas/{type}:
    get:
      summary: A page of the cluster's sagas of one type
      description: A page may be short or empty without being the last.
      parameters:
        - {$ref: "#/components/parameters/sagaType"}
        - {$ref: "#/components/parameters/node"}
        - {$ref: "#/components/parameters/limit"}
        - {name: status, in: query, description: "running, waiting, compensating, parked, completed or compensated; all if it is missing", schema: {type: string}, example: parked}
        - {name: after, in: query, description: The value of next on the previous page, schema: {type: string}}
      responses:
        "200":
          description: The sagas
          content: {application/json: {schema: {type: object, required: [sagas], properties: {sagas: {type: array, items: {$ref: "#/components/schemas/Saga"}}, next: {type: string}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/sagas/{type}/{id}:
    parameters:
      - {$ref: "#/components/parameters/sagaType"}
      - {name: id, in: path, required: true, schema: {type: string}, example: "17"}
      - {$ref: "#/components/parameters/node"}
    get:
      summary: One saga, with its state and its last 200 events
      responses:
        "200": {description: The saga, content: {application/json: {schema: {$ref: "#/components/schemas/SagaDetails"}}}}
        default: {$ref: "#/components/responses/problem"}
    put:
      summary: Retries or skips the step of a parked saga, compensates a parked saga, cancels a saga, or deletes a finished one
      requestBody: {$ref: "#/components/requestBodies/saga"}
      responses:
        "200": {description: The saga after the change was stored, content: {application/json: {schema: {$ref: "#/components/schemas/Saga"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/log:
    get:
      summary: The latest lines of this node's log
      description: Warnings and errors are always kept. Other lines are kept from the first request on, until nobody asks for ten seconds.
      parameters:
        - {$ref: "#/components/parameters/node"}
        - {$ref: "#/components/parameters/level"}
        - {$ref: "#/components/parameters/logger"}
        - {$ref: "#/components/parameters/text"}
        - {$ref: "#/components/parameters/limit"}
        - {name: after, in: query, description: The value of next in an earlier answer, schema: {type: integer}, example: 0}
      responses:
        "200":
          description: The lines, oldest first
          content: {application/json: {schema: {type: object, required: [lines, next, gap], properties: {lines: {type: array, items: {$ref: "#/components/schemas/LogLine"}}, next: {type: integer}, gap: {type: boolean, description: "Whether lines are missing, because there were too many"}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/log/live:
    get:
      summary: The log from now on, of all members or one
      parameters:
        - {name: node, in: query, description: The address of a member; all if it is missing, schema: {type: string}, example: "10.0.0.2:2551"}
        - {$ref: "#/components/parameters/level"}
        - {$ref: "#/components/parameters/logger"}
        - {$ref: "#/components/parameters/text"}
      responses:
        "200": {description: "Server-sent events of type lines, each with the lines of about a second", content: {text/event-stream: {}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/log-levels:
    get:
      summary: The levels of this node's log
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The levels, content: {application/json: {schema: {$ref: "#/components/schemas/LogLevels"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/associations:
    get:
      summary: Traffic between this node and each other one
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The associations
          content: {application/json: {schema: {type: object, required: [associations], properties: {associations: {type: array, items: {$ref: "#/components/schemas/Association"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/health:
    get:
      summary: The probes of this node, and the findings of the doctor
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: "The health, whether it is good or not", content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/doctor:
    get:
      summary: The current faults of this node, and settings that should be changed
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The findings
          content: {application/json: {schema: {type: object, required: [findings], properties: {findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/slow-turns:
    get:
      summary: The last 100 actors that took too long for a message, newest first
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The turns
          content: {application/json: {schema: {type: object, required: [slowTurns], properties: {slowTurns: {type: array, items: {$ref: "#/components/schemas/SlowTurn"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/ask-cycles:
    get:
      summary: The last 100 asks that failed because actors would have waited for each other, newest first
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The cycles
          content: {application/json: {schema: {type: object, required: [askCycles], properties: {askCycles: {type: array, items: {$ref: "#/components/schemas/AskCycle"}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/runtime:
    get:
      summary: Goroutines, memory and garbage collection of this node's process, and its limits
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200": {description: The figures, content: {application/json: {schema: {$ref: "#/components/schemas/Runtime"}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/profiles/{kind}:
    get:
      summary: Records a profile of this node's process, one at a time
      parameters:
        - {$ref: "#/components/parameters/node"}
        - {name: kind, in: path, required: true, description: "cpu, heap, goroutine, mutex, block or trace", schema: {type: string}, example: heap}
        - {name: seconds, in: query, description: "How long to record, 60 at most; heap and goroutine show the moment", schema: {type: integer}, example: 10}
      responses:
        "200": {description: "A profile for go tool pprof, or a trace for go tool trace", content: {application/octet-stream: {}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/goroutines:
    get:
      summary: The stacks of all goroutines
      parameters: [{$ref: "#/components/parameters/node"}]
      responses: {"200": {$ref: "#/components/responses/text"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/metrics:
    get:
      summary: The same as /metrics, also of another node
      parameters: [{$ref: "#/components/parameters/node"}]
      responses: {"200": {$ref: "#/components/responses/text"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/build:
    get:
      summary: The versions of Go, of the program and of its modules
      parameters: [{$ref: "#/components/parameters/node"}]
      responses: {"200": {$ref: "#/components/responses/text"}, default: {$ref: "#/components/responses/problem"}}
  /api/v1/diagnostics:
    get:
      summary: Diagnostic data of all members, without secrets
      responses:
        "200": {description: An archive with a folder for each member, content: {application/zip: {}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/config:
    get:
      summary: The configuration in force, without secrets
      parameters: [{$ref: "#/components/parameters/node"}]
      responses:
        "200":
          description: The settings
          content: {application/json: {schema: {type: object, required: [settings], properties: {settings: {type: object, additionalProperties: {type: string}}}}}}
        default: {$ref: "#/components/responses/problem"}
  /api/v1/openapi.yaml:
    get:
      summary: This description
      responses:
        "200": {description: The description, content: {application/yaml: {}}}
        default: {$ref: "#/components/responses/problem"}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    password: {type: http, scheme: basic, description: The token is the password; any user name will do}

  parameters:
    node: {name: node, in: query, description: The member that the request is about; the node itself without it, schema: {type: string}, example: "10.0.0.2:2551"}
    address: {name: address, in: path, required: true, description: The address of a member, schema: {type: string}, example: "10.0.0.2:2551"}
    type: {name: type, in: path, required: true, description: A type of entities, schema: {type: string}, example: cart}
    sagaType: {name: type, in: path, required: true, description: A type of sagas, schema: {type: string}, example: checkout}
    level: {name: level, in: query, description: The lowest level; INFO if it is missing, schema: {type: string}, example: WARN}
    logger: {name: logger, in: query, description: The path of an actor; only lines of that one and those below it, schema: {type: string}}
    text: {name: text, in: query, description: What the message or a field contains, schema: {type: string}}
    limit: {name: limit, in: query, description: The length of a page, schema: {type: integer}, example: 100}
    offset: {name: offset, in: query, description: The value of next on the previous page, schema: {type: integer}, example: 0}

  requestBodies:
    prepare:
      content: {application/x-www-form-urlencoded: {schema: {type: object, required: [operation], properties: {operation: {type: string, enum: [Prepare-for-full-shutdown, Forget-zone]}, zone: {type: string, description: "The zone to forget"}}}, example: {operation: Prepare-for-full-shutdown}}}
    join:
      content: {application/x-www-form-urlencoded: {schema: {type: object, required: [address], properties: {address: {type: string}}}, example: {address: "10.0.0.2:2551"}}}
    operate:
      content: {application/x-www-form-urlencoded: {schema: {type: object, required: [operation], properties: {operation: {type: string, enum: [Leave, Down]}}}, example: {operation: Down}}}
    stop:
      content: {application/x-www-form-urlencoded: {schema: {type: object, required: [operation], properties: {operation: {type: string, enum: [Stop]}}}, example: {operation: Stop}}}
    send:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [type]
            properties: {type: {type: string, description: "The name under which the program has registered the message"}, message: {type: string, description: "The message as JSON; {} if it is missing"}}
          example: {type: test.Add, message: "{}"}
    sendOrStop:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            properties:
              type: {type: string, description: "The name under which the program has registered the message; needed unless there is an operation"}
              message: {type: string, description: "The message as JSON; {} if it is missing"}
              operation: {type: string, enum: [Stop]}
          example: {type: test.Add, message: "{}"}
    drain:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [operation]
            properties: {operation: {type: string, enum: [Drain, Resume, Move]}, shard: {type: integer, description: "For Move: the number of the shard"}, to: {type: string, description: "For Move: the address of the member that gets it"}}
          example: {operation: Drain}
    rebuild:
      content: {application/x-www-form-urlencoded: {schema: {type: object, required: [operation], properties: {operation: {type: string, enum: [Rebuild]}}}, example: {operation: Rebuild}}}
    saga:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [operation]
            properties:
              operation: {type: string, enum: [Retry, Skip, Compensate, Cancel, Delete]}
              step: {type: string, description: "For Skip: the step at which the saga is parked"}
              reason: {type: string, description: "For Cancel: a text that is stored with the saga"}
          example: {operation: Retry}
    feed:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [operation, partition]
            properties:
              operation: {type: string, enum: [Resume, Skip]}
              partition: {type: string, description: The topic and the number of the partition}
              offset: {type: integer, description: "For Skip: the offset of the record"}
          example: {operation: Resume, partition: payments/0}
    outbox:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [operation]
            properties:
              operation: {type: string, enum: [Retry, Reject]}
              through: {type: string, description: "For Reject: first, all, or the offset of the last message. Only a request with an offset is safe to repeat"}
          example: {operation: Reject, through: first}
    project:
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            required: [operation]
            properties:
              operation: {type: string, enum: [Pause, Resume, Rewind, Skip]}
              after: {type: string, description: "For Rewind: the offset of the last event that isn't repeated"}
              id: {type: string, description: "For Skip: the persistence id of the failing event"}
              seq: {type: integer, description: "For Skip: the sequence number of the failing event"}
          example: {operation: Rewind, after: "0.0"}

  responses:
    text: {description: Plain text, content: {text/plain: {schema: {type: string}}}}
    message: {description: "What happens now, or why the request is refused", content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}}
    problem: {description: Why the request is refused, content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}}

  schemas:
    Message: {type: object, required: [message], properties: {message: {type: string}}}
    Problem: {type: object, required: [title, status, detail], properties: {title: {type: string}, status: {type: integer}, detail: {type: string}}}
    Member:
      type: object
      required: [node, nodeUid, status, roles]
      properties: {node: {type: string}, nodeUid: {type: string}, status: {type: string}, roles: {type: array, items: {type: string}}}
    Members:
      type: object
      required: [selfNode, members, unreachable, oldestPerRole]
      properties:
        selfNode: {type: string}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        unreachable: {type: array, items: {$ref: "#/components/schemas/Unreachable"}}
        leader: {type: string}
        oldest: {type: string}
        oldestPerRole: {type: object, additionalProperties: {type: string}}
    Unreachable: {type: object, required: [node, observedBy], properties: {node: {type: string}, observedBy: {type: array, items: {type: string}}}}
    SeedNodes:
      type: object
      required: [selfNode, seedNodes]
      properties:
        selfNode: {type: string}
        seedNodes:
          type: array
          items:
            type: object
            required: [node, nodeUid, status, roles]
            properties: {node: {type: string}, nodeUid: {type: integer}, status: {type: string}, roles: {type: array, items: {type: string}}}
    LocalShards:
      type: object
      required: [regions]
      properties:
        regions: {type: array, items: {type: object, required: [shardId, numEntities], properties: {shardId: {type: string}, numEntities: {type: integer}}}}
    Event:
      type: object
      required: [type, text]
      properties: {time: {type: string}, type: {type: string}, member: {$ref: "#/components/schemas/Member"}, role: {type: string}, text: {type: string}}
    Nodes:
      type: object
      required: [nodes, total]
      properties:
        nodes:
          type: array
          items:
            type: object
            required: [node, figures]
            properties: {node: {type: string}, figures: {$ref: "#/components/schemas/Figures"}, error: {type: string}}
        total: {type: integer}
        next: {type: integer}
    Figures:
      type: [object, "null"]
      required: [time, warnings, shards, entities, waiting, sent, received, sentBytes, receivedBytes, queuedBytes, deadLetters, mailboxBytes, heapBytes, goroutines]
      properties:
        time: {type: string}
        version: {type: string}
        warnings: {type: array, items: {type: string}}
        shards: {type: integer}
        entities: {type: integer}
        waiting: {type: integer}
        sent: {type: integer}
        received: {type: integer}
        sentBytes: {type: integer}
        receivedBytes: {type: integer}
        queuedBytes: {type: integer}
        deadLetters: {type: integer}
        mailboxBytes: {type: integer}
        heapBytes: {type: integer}
        goroutines: {type: integer}
        cpu: {type: number, description: "The share of processor time in use, if the node measures it"}
        mailboxMessages: {type: integer, description: The messages in all mailboxes}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}
        types: {type: array, items: {$ref: "#/components/schemas/TypeFigures"}}
    TypeFigures:
      type: object
      required: [type, entities, delivered, failed, asksFailed, latency]
      properties:
        type: {type: string}
        entities: {type: integer}
        builtIn: {type: boolean, description: "True if Troupe runs these entities for its own purposes, such as the workers of reminders"}
        delivered: {type: integer, description: Messages to entities on this node}
        failed: {type: integer, description: Failures of entities on this node}
        asksFailed: {type: integer, description: "Asks of this node that timed out, were not delivered, or were answered with a failure"}
        latency:
          type: array
          description: The sampled asks of this node by their latency, without empty buckets
          items: {type: object, required: [upToSeconds, asks], properties: {upToSeconds: {type: number, description: "0 for the last bucket, which has no bound"}, asks: {type: integer}}}
    Load:
      type: object
      required: [type, shard, perSecond, waiting]
      properties: {type: {type: string}, shard: {type: integer}, id: {type: string}, path: {type: string}, perSecond: {type: number}, waiting: {type: integer}}
    Probe: {type: object, required: [ok, detail], properties: {ok: {type: boolean}, detail: {type: string, description: Why the probe fails}}}
    Health:
      type: object
      required: [node, status, alive, ready, findings]
      properties:
        node: {type: string}
        status: {type: string, description: "The worst finding: ok, warning or critical"}
        alive: {$ref: "#/components/schemas/Probe"}
        ready: {$ref: "#/components/schemas/Probe"}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}
    Actor:
      type: object
      required: [path, depth, waiting, oldestSeconds, busy, processed, restarts]
      properties:
        path: {type: string}
        depth: {type: integer}
        waiting: {type: integer, description: Messages in its mailbox}
        oldestSeconds: {type: number, description: How long the first of them has been waiting}
        busy: {type: boolean}
        processed: {type: integer}
        restarts: {type: integer}
        children: {type: integer, description: Only in the order of the tree}
    Actors:
      type: object
      required: [actors, total]
      properties: {actors: {type: array, items: {$ref: "#/components/schemas/Actor"}}, total: {type: integer}, next: {type: integer}}
    Inspection:
      allOf: [{$ref: "#/components/schemas/Actor"}]
      type: object
      required: [type, stashed, timers, watching, watchers, behaviours]
      properties:
        type: {type: string}
        stashed: {type: integer}
        timers: {type: integer}
        watching: {type: integer}
        watchers: {type: integer}
        behaviours: {type: integer}
        state: {description: What its Inspect method returns}
        stateError: {type: string}
        stateNotes: {type: array, items: {type: string}, description: What a partial state lacks}
    DeadLetters:
      type: object
      required: [counts, letters, skipped]
      properties:
        counts: {type: object, additionalProperties: {type: integer}}
        towards: {type: object, description: "For each reason, how many were on their way to each other node", additionalProperties: {type: object, additionalProperties: {type: integer}}}
        letters:
          type: array
          items:
            type: object
            required: [time, reason, message, to]
            properties:
              time: {type: string}
              reason: {type: string}
              message: {type: string}
              to: {type: string}
              from: {type: string}
              toDescription: {type: string, description: "The receiver in words, if it is an ask or a temporary receiver that has ended. The wording may change"}
              fromDescription: {type: string, description: "The sender in words, as in toDescription"}
              failedNode: {type: string, description: "The member that failed at about that time, if that can cause the reason"}
        skipped: {type: integer}
    Region:
      type: object
      required: [type, registered, shards, entities, waiting, activated, passivated, failed, shardsStarted, shardsStopped, shardsStuck]
      properties:
        type: {type: string}
        coordinator: {type: string}
        registered: {type: boolean}
        shards: {type: integer}
        entities: {type: integer}
        waiting: {type: integer}
        activated: {type: integer}
        passivated: {type: integer}
        failed: {type: integer}
        shardsStarted: {type: integer}
        shardsStopped: {type: integer}
        shardsStuck: {type: integer}
        builtIn: {type: boolean, description: "True if Troupe runs these entities for its own purposes, such as the workers of reminders"}
    Hosts:
      type: object
      required: [type, coordinator, active, nodes]
      properties:
        type: {type: string}
        coordinator: {type: string}
        active: {type: boolean}
        nodes:
          type: array
          items:
            type: object
            required: [node, shards, entities, perShard]
            properties:
              node: {type: string}
              shards: {type: array, items: {type: integer}}
              entities: {type: [integer, "null"], description: "null: the node didn't answer"}
              perShard: {type: [array, "null"], items: {type: integer}}
              why: {type: array, items: {type: string}, description: "for each shard, why it has come to the node and what keeps it there"}
              backups:
                description: "For each shard, its copy. Missing if the type has no backups, or the node didn't answer"
                type: array
                items:
                  type: object
                  required: [status]
                  properties:
                    status: {type: string, description: "held, or why there is no copy: pending, no other host, mixed hosts or hosts full"}
                    holder: {type: string, description: "The host that keeps the copy, if the status is held"}
    Remembered:
      description: "Missing entities run without being in the store; surplus ones are in the store, and don't run"
      type: object
      required: [type, node, entities, missing, surplus, rebuilt]
      properties:
        type: {type: string}
        node: {type: string}
        entities: {type: integer, description: Remembered ones that the node should run}
        missing: {$ref: "#/components/schemas/IDs"}
        surplus: {$ref: "#/components/schemas/IDs"}
        rebuilt: {type: boolean, description: Whether the store was changed to agree with the node}
    IDs: {type: object, required: [total, ids], properties: {total: {type: integer}, ids: {type: array, items: {type: string}, description: The first 100}}}
    Place:
      type: object
      required: [type, id, shard, why]
      properties:
        type: {type: string}
        id: {type: string}
        shard: {type: integer}
        node: {type: string}
        why: {type: string}
        source:
          type: object
          description: The node that has read the parts; missing if there are none, as from release 0.5
          required: [node, hostsType, showsEvents]
          properties:
            node: {type: string}
            hostsType: {type: boolean, description: Whether it may host entities of the type}
            showsEvents: {type: boolean, description: Whether its management has a journal}
        host:
          type: object
          required: [runs]
          properties:
            node: {type: string, description: The host of the shard; missing if there is none}
            runs: {type: boolean}
            actor: {$ref: "#/components/schemas/Inspection"}
            error: {type: string, description: Why the host or the entity doesn't answer}
        stored:
          type: object
          description: The part state
          required: [seq]
          properties:
            seq: {type: integer, description: "The number of the last event or record in the state; 0 without an error: nothing is stored"}
            deleted: {type: boolean}
            state: {description: The state as JSON. A text in parentheses stands for a part that JSON can't hold}
            notes: {type: array, items: {type: string}, description: What the state lacks}
            error: {type: string, description: Why there is no state}
        reminders:
          type: object
          required: [reminders, total]
          properties:
            reminders:
              type: array
              description: The next 100
              items:
                type: object
                required: [name, due, attempt, failures]
                properties:
                  name: {type: string}
                  due: {type: string}
                  attempt: {type: string, description: When the next delivery is tried}
                  failures: {type: integer, description: Failed deliveries of this occurrence}
                  everySeconds: {type: number}
                  cron: {type: string}
                  zone: {type: string}
                  valueType: {type: string, description: The registered name of the value's type}
            total: {type: integer}
            error: {type: string}
        stuck:
          type: object
          required: [messages]
          properties:
            messages:
              type: array
              description: Up to 100 durable messages to or from the entity whose receiver is stuck
              items:
                type: object
                required: [from, to, command, time, offset]
                properties:
                  from: {type: string}
                  to: {type: string}
                  command: {type: string}
                  time: {type: string}
                  offset: {type: string}
                  reason: {type: string, description: Of the refusal that the message reports}
                  cause: {type: string, description: The last failure of the receiver}
            notes: {type: array, items: {type: string}, description: Why messages may be missing}
        history:
          type: object
          required: [events, highest]
          properties:
            events: {type: array, items: {$ref: "#/components/schemas/StoredEvent"}, description: "Oldest first, without Troupe's own records"}
            highest: {type: integer, description: The number of the last event or record that was ever stored}
            earlier: {type: integer, description: The value of before for the previous page}
            deleted: {type: integer, description: The events up to this number are deleted; only on the oldest page}
            error: {type: string, description: Why events are missing}
    Singleton:
      type: object
      required: [name]
      properties: {name: {type: string}, role: {type: string}, node: {type: string, description: Missing if no instance was found}, epoch: {type: string}}
    Data:
      type: object
      required: [name, ready, replicas]
      properties: {name: {type: string}, ready: {type: boolean}, replicas: {type: integer}}
    Value:
      type: object
      required: [key, type, bytes]
      properties:
        key: {type: string}
        type: {type: string}
        bytes: {type: integer}
        value: {description: "A number for counters, an array for sets, an object for maps"}
        valueError: {type: string, description: Why there is no value}
    Answer:
      type: object
      required: [type]
      properties:
        type: {type: string, description: "The name under which the program has registered its type, or that of the type in Go"}
        answer: {description: The answer as JSON}
        answerError: {type: string, description: Why there is no answer in JSON}
    Keys:
      allOf: [{$ref: "#/components/schemas/Data"}]
      type: object
      required: [keys]
      properties:
        keys: {type: array, items: {type: object, required: [key, type, bytes], properties: {key: {type: string}, type: {type: string}, bytes: {type: integer}}}}
        next: {type: string}
    Services:
      type: object
      required: [services]
      properties:
        services:
          type: array
          items:
            type: object
            required: [key, total, actors]
            properties:
              key: {type: string, description: "The name and the type of the messages, with a space between them"}
              total: {type: integer}
              actors: {type: array, items: {type: string}, description: 100 of them at most}
        next: {type: string}
    Topics:
      type: object
      required: [topics]
      properties:
        topics:
          type: array
          items:
            type: object
            required: [key, total, subscribers, nodes]
            properties:
              key: {type: string, description: "The name and the type of the messages, with a space between them"}
              total: {type: integer, description: Subscribers on this node}
              subscribers: {type: array, items: {type: string}, description: 100 of them at most}
              nodes: {type: array, items: {type: string}, description: Other nodes that have subscribers}
        next: {type: string}
    PersistenceIDs:
      type: object
      required: [ids]
      properties: {ids: {type: array, items: {type: string}}, next: {type: string}}
    JournalProblems:
      type: object
      required: [problems, more]
      properties:
        problems:
          type: array
          items:
            type: object
            required: [id, kind, seq, error, cure]
            properties:
              id: {type: string, description: The persistence id}
              kind: {type: string, enum: [damaged, unregistered, undecodable, beyond head, snapshot ahead, snapshot damaged]}
              seq: {type: integer, description: The number of the event or snapshot}
              error: {type: string}
              cure: {type: string, description: What to do about it}
        more: {type: boolean, description: There are others}
    StoredEvents:
      type: object
      required: [id, highest, events]
      properties:
        id: {type: string}
        highest: {type: integer, description: The number of the last event that was ever stored}
        events: {type: array, items: {$ref: "#/components/schemas/StoredEvent"}}
        next: {type: integer}
        error: {type: string, description: Why the events end here}
    StoredEvent:
      type: object
      required: [seq, name, bytes]
      properties:
        seq: {type: integer}
        name: {type: string}
        time: {type: string, description: By the clock of its writer}
        tags: {type: array, items: {type: string}}
        bytes: {type: integer}
        event: {description: "The event as JSON, or the result of its Inspect method"}
        eventError: {type: string, description: Why there is no event}
    Lease:
      type: object
      required: [name, held]
      properties:
        name: {type: string}
        held: {type: boolean, description: Whether this node holds it}
        token: {type: string}
        until: {type: string, description: When it ends unless it is renewed}
        heldBy: {type: string, description: The owner that this node last found in its way}
    Projection:
      type: object
      required: [name, node, path, paused, offset, behindSeconds, handled, skipped]
      properties:
        name: {type: string}
        node: {type: string}
        path: {type: string}
        paused: {type: boolean}
        offset: {type: string}
        behindSeconds: {type: number}
        handled: {type: integer}
        skipped: {type: integer}
        trouble: {type: string}
        stopped: {type: boolean, description: Whether it waits for an operator}
        missed: {type: integer, description: How often it has found events deleted before it had read them}
        failingId: {type: string, description: The persistence id of the event that it can't handle}
        failingSeq: {type: integer, description: The sequence number of that event}
        temporary: {type: boolean, description: "An outage or a rollout may explain the failure, so that event should not be skipped"}
    Projections:
      type: object
      required: [projections, unasked]
      properties:
        projections: {type: array, items: {$ref: "#/components/schemas/Projection"}}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
    Feed:
      type: object
      required: [name, node, partitions]
      properties:
        name: {type: string}
        node: {type: string}
        broker: {type: string, description: Why the broker can't be used}
        partitions:
          type: array
          items:
            type: object
            required: [partition, lag, buffered, stopped]
            properties:
              partition: {type: string, description: The topic and the number}
              lag: {type: integer}
              buffered: {type: integer}
              stopped: {type: boolean}
              trouble: {type: string, description: Why the partition has stopped or stalled}
              offset: {type: integer, description: Of the record that an operator can skip}
    Feeds:
      type: object
      required: [feeds, unasked]
      properties:
        feeds: {type: array, items: {$ref: "#/components/schemas/Feed"}}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
    Outbox:
      type: object
      required: [senders, paused, moving, lagSeconds, stuckReceivers, stuckMessages, stuckSeconds, stuck, decided, retries, deadLetters]
      properties:
        senders: {type: string, description: The type of the senders}
        node: {type: string, description: Where the courier runs; absent if the courier wasn't found}
        trouble: {type: string, description: Why the courier doesn't work or doesn't answer}
        paused: {type: boolean}
        moving: {type: integer, description: Messages that are read and on their way}
        lagSeconds: {type: number, description: The age of the oldest undecided message whose receiver isn't stuck}
        stuckReceivers: {type: integer}
        stuckMessages: {type: integer}
        stuckSeconds: {type: number, description: The age of the oldest stuck message}
        stuck: {type: array, description: The 100 receivers with the oldest messages, items: {$ref: "#/components/schemas/StuckReceiver"}}
        decided: {type: integer, description: Since the courier started on its node}
        retries: {type: integer}
        deadLetters: {type: integer, description: Messages without IfRefused that entities of this type have refused}
    Outboxes:
      type: object
      required: [outboxes, unasked]
      properties:
        outboxes: {type: array, items: {$ref: "#/components/schemas/Outbox"}}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
    StuckReceiver:
      type: object
      required: [receiver, messages, parked, ageSeconds, failures]
      properties:
        receiver: {type: string, description: The type and the id}
        messages: {type: integer}
        parked: {type: integer, description: The messages that have left the courier's memory}
        ageSeconds: {type: number}
        failures: {type: integer, description: Consecutive failed attempts}
        cause: {type: string, description: The error of the last attempt; absent if the receiver is only slow}
    DurableMessage:
      type: object
      required: [from, to, command, time, offset]
      properties:
        from: {type: string}
        to: {type: string}
        command: {type: string, description: The registered name}
        time: {type: string, description: "When the message was stored, or refused if it is a dead letter"}
        offset: {type: string}
        reason: {type: string, description: The text of the refusal that a dead letter or a returned message reports}
    MessageQueue:
      type: object
      required: [senders, messages]
      properties:
        senders: {type: string, description: The type of the senders}
        node: {type: string, description: Where the courier runs; absent if the courier wasn't found}
        trouble: {type: string, description: Why the courier doesn't work or doesn't answer}
        stuck: {$ref: "#/components/schemas/StuckReceiver"}
        messages: {type: array, description: "At most 100, oldest first", items: {$ref: "#/components/schemas/DurableMessage"}}
    MessageQueues:
      type: object
      required: [queues, unasked]
      properties:
        queues: {type: array, items: {$ref: "#/components/schemas/MessageQueue"}}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
    SagaTypes:
      type: object
      required: [types, unasked]
      properties:
        types:
          type: array
          items:
            type: object
            required: [name, nodes, parked, inMemory, overdue, started, completed, compensated, failedAttempts]
            properties:
              name: {type: string}
              nodes: {type: array, items: {type: string}, description: The nodes that have started the type; the counters are sums since their starts}
              parked: {type: integer, description: "In the whole cluster, up to 10,000; counted every 10 s"}
              inMemory: {type: integer}
              overdue: {type: integer, description: Attempts that are still running 10 s after their timeout}
              started: {type: integer}
              completed: {type: integer}
              compensated: {type: integer}
              failedAttempts: {type: integer}
              trouble: {type: string, description: Why a node can't use the store of reminders}
        limits:
          type: array
          description: The limits that the nodes declare, each with its use in the whole cluster. Absent if there are none
          items:
            type: object
            required: [name, total, perKey, starts, periodSeconds, inUse, waiting, longestWaitSeconds, recentStarts]
            properties:
              name: {type: string}
              total: {type: integer, description: Attempts that may run at once; 0 for any number}
              perKey: {type: integer, description: Attempts of one key that may run at once; 0 for any number}
              starts: {type: integer, description: Attempts that may begin in each period; 0 for any number}
              periodSeconds: {type: number}
              inUse: {type: integer, description: Sagas that hold a permit}
              waiting: {type: integer, description: Sagas that wait for a permit}
              longestWaitSeconds: {type: number, description: How long the oldest of them has waited so far}
              recentStarts: {type: integer, description: How many attempts count towards the bound on starts now}
              trouble: {type: string, description: "Why the limit didn't answer within 1 s; its numbers are then unknown, and 0"}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
    Saga:
      type: object
      required: [type, id, status]
      properties:
        type: {type: string}
        id: {type: string}
        status: {type: string, description: "running, waiting, compensating, parked, completed or compensated; deleted after a change; unreadable in a list"}
        step: {type: string}
        failures: {type: integer, description: Failed attempts of the current step}
        error: {type: string, description: "The error of the last attempt, or why the saga is parked or unreadable"}
        incompatible: {type: boolean, description: Whether the saga is parked because the release can't continue it}
        inDoubt: {type: boolean, description: "Whether the saga is parked, and its last step has no compensation and may have taken effect"}
        cause: {type: string, description: Why the saga is or was compensated}
        started: {type: string}
        updated: {type: string}
        wake: {type: string, description: "When the current sleep, wait or pause ends"}
        deadline: {type: string}
        limit: {type: string, description: The limit whose permit the saga waits for}
    SagaDetails:
      type: object
      allOf: [{$ref: "#/components/schemas/Saga"}]
      required: [steps, history, writes]
      properties:
        steps: {type: array, items: {type: string}, description: The steps with which the saga began}
        path: {type: array, items: {type: string}, description: "The last 200 steps that a branching saga has visited, oldest first; a repeated visit has its number, as in review:2"}
        state: {description: "The state, or the result of its Inspect method. Only if the node shows stored events"}
        history: {type: array, items: {type: object, required: [time, kind], properties: {time: {type: string}, kind: {type: string}, step: {type: string}, error: {type: string}}}}
        writes: {type: boolean, description: Whether clients may change the saga}
    LogLevels: {type: object, required: [level, paths, writes], properties: {level: {type: string}, paths: {type: object, additionalProperties: {type: string}}, writes: {type: boolean, description: Whether clients may change them}}}
    LogLine:
      type: object
      required: [time, level, message, fields]
      properties:
        time: {type: string}
        level: {type: string}
        logger: {type: string, description: The path of the actor that logged it}
        message: {type: string}
        fields: {type: object, additionalProperties: {}}
    Runtime:
      type: object
      required: [time, version, goroutines, runnable, threads, maxProcs, processors, groupProcessors, heapBytes, heapGoalBytes, totalBytes, memoryLimit, groupMemory, gogc, collections, pauseSeconds, collectShare, busySeconds, allocatedBytes]
      properties:
        time: {type: string}
        version: {type: string, description: The version of Go}
        goroutines: {type: integer}
        runnable: {type: integer, description: Goroutines that wait for a processor}
        threads: {type: integer}
        maxProcs: {type: integer, description: GOMAXPROCS}
        processors: {type: integer, description: Of the machine}
        groupProcessors: {type: number, description: "That the control group may keep busy; 0: no limit"}
        heapBytes: {type: integer}
        heapGoalBytes: {type: integer, description: The size at which the next garbage collection ends}
        totalBytes: {type: integer, description: "That Go holds, with stacks and its own data"}
        memoryLimit: {type: integer, description: "GOMEMLIMIT; 0: none"}
        groupMemory: {type: integer, description: "The limit of the control group; 0: none"}
        gogc: {type: integer, description: "Percent; -1: off"}
        collections: {type: integer}
        pauseSeconds: {type: number, description: For which garbage collections stopped the process}
        collectShare: {type: number, description: "Of the processor time since the start, what garbage collections took"}
        busySeconds: {type: number, description: "Processor time that the process took; 0 if the system doesn't say"}
        allocatedBytes: {type: integer}
    Association:
      type: object
      required: [node, sent, received, sentBytes, receivedBytes, queued, queuedBytes, unacknowledged, dropped, lost, reconnects, failed, otherTypes]
      properties:
        node: {type: string}
        uid: {type: string}
        sent: {type: integer}
        received: {type: integer}
        sentBytes: {type: integer}
        receivedBytes: {type: integer}
        queued: {type: integer}
        queuedBytes: {type: integer}
        unacknowledged: {type: integer}
        dropped: {type: object, additionalProperties: {type: integer}}
        lost: {type: integer}
        reconnects: {type: integer}
        failed: {type: integer}
        otherTypes: {type: boolean}
    Finding:
      type: object
      required: [rule, critical, problem, cure]
      properties: {rule: {type: string}, critical: {type: boolean}, problem: {type: string}, cure: {type: string}, setting: {type: boolean, description: "It is about the configuration, not about present trouble"}, since: {type: string}}
    AskCycle:
      type: object
      required: [time, way]
      properties: {time: {type: string}, way: {type: string, description: "The paths of the actors, each asking the next one"}}
    SlowTurn:
      type: object
      required: [time, actor, for, stack]
      properties: {time: {type: string}, actor: {type: string}, message: {type: string, description: The Go type of the message}, for: {type: string}, stack: {type: string}}
    Reason:
      type: object
      required: [name, meaning, advice]
      properties: {name: {type: string}, meaning: {type: string}, advice: {type: string}}
    Servers:
      type: object
      required: [servers, unasked]
      properties:
        servers:
          type: array
          items:
            type: object
            required: [node, journal]
            properties:
              node: {type: string}
              url: {type: string, description: "The member's dashboard; missing if it has no management port of its own"}
              local: {type: boolean, description: "True if only the member's own machine can open the URL"}
              journal: {type: boolean, description: True if the member shows stored events}
        unasked: {type: array, items: {type: object, required: [node, error], properties: {node: {type: string}, error: {type: string}}}}
