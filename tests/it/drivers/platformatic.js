// The driver of @platformatic/kafka (see README.md).
'use strict'

const path = require('node:path')
const { pathToFileURL } = require('node:url')
const lines = require('./lines.js')

const home = path.join(
  String(process.env.IT_BUILD), 'node', 'node_modules', '@platformatic', 'kafka')
const library = import(pathToFileURL(path.join(home, 'dist', 'index.js')).href)

const security = login => login && {
  tls: { ca: [login.ca] },
  sasl: login.token
    ? { mechanism: login.mechanism, token: login.token }
    : { mechanism: login.mechanism, username: login.user, password: login.password }
}

const connection = bootstrap => ({
  clientId: 'it', bootstrapBrokers: bootstrap.split(','), ...security(lines.login())
})

async function version () {
  lines.say(require(path.join(home, 'package.json')).version)
}

async function produce (bootstrap, topic, options) {
  const { Producer } = await library
  // The client creates no topics unless it is told to.
  const producer = new Producer(
    { ...connection(bootstrap), autocreateTopics: true })
  const settings = {}
  if (options.codec) settings.compression = options.codec
  if (options.acks) {
    settings.acks = options.acks === 'all' ? -1 : Number(options.acks)
  }
  if (options.idempotent) settings.idempotent = options.idempotent === '1'
  const records = lines.recordsIn()
  const answer = await lines.sendAll(records, options, some => producer.send({
    messages: some.map(r => ({
      topic,
      partition: r.partition,
      key: r.key ?? undefined,
      value: r.value ?? undefined,
      headers: new Map(r.headers)
    })),
    ...settings
  }))
  const offset = options.offsets ? answer.offsets[0].offset : '-'
  for (const r of records) lines.say(r.partition ?? '-', offset)
  await producer.close()
}

async function consume (bootstrap, topic, count) {
  const { Consumer } = await library
  const consumer = new Consumer({
    ...connection(bootstrap), groupId: `reader-${topic}-${process.pid}`
  })
  const stream = await consumer.consume({ topics: [topic], mode: 'earliest' })
  let left = Number(count)
  for await (const m of stream) {
    lines.recordOut(m.partition, m.offset, m.timestamp, m.key, m.value,
      [...m.headers])
    if (--left === 0) break
  }
  await consumer.close(true)
}

async function group (bootstrap, topic, groupId, options) {
  if (options.auto) return follow(bootstrap, topic, groupId, options.rack)
  const { Consumer } = await library
  const settings = {}
  if (options.session_ms) {
    settings.sessionTimeout = Number(options.session_ms)
    settings.rebalanceTimeout = 2 * settings.sessionTimeout
  }
  if (options.heartbeat_ms) {
    settings.heartbeatInterval = Number(options.heartbeat_ms)
  }
  if (options.instance) settings.groupInstanceId = options.instance
  if (options.rack) settings.clientRack = options.rack
  if (options.protocol) settings.groupProtocol = options.protocol
  if (options.remote) settings.groupRemoteAssignor = options.remote
  if (options.pattern) throw new Error('this client has no patterns')
  const consumer = new Consumer(
    { ...connection(bootstrap), groupId, ...settings })
  if (options.refresh) {
    consumer.on('consumer:heartbeat:start', () => consumer.clearMetadata())
  }
  const list = assignments => (assignments ?? []).filter(a => a.topic === topic)
    .flatMap(a => a.partitions).sort((a, b) => a - b).join(',')
  if (options.protocol === 'consumer') {
    // With this protocol, no event reports an assignment.
    let shown = ''
    setInterval(() => {
      const ours = list(consumer.assignments)
      if (ours !== shown) lines.say('assigned', shown = ours)
    }, 20)
  } else {
    consumer.on('consumer:group:join',
      ({ assignments }) => lines.say('assigned', list(assignments)))
  }
  // The member reports its partitions before consume() returns the stream.
  const stopped = new Promise(resolve => process.on('SIGTERM', resolve))
  const stream = await consumer.consume({
    topics: [topic],
    autocommit: false,
    mode: 'committed',
    fallbackMode: options.reset ?? 'earliest'
  })
  stopped.then(() => stream.close())
  let left = Number(options.count ?? Infinity)
  for await (const m of stream) {
    lines.say('record', m.partition, m.offset, lines.pack(m.value))
    await m.commit().then(() => lines.say('committed'), error => {
      // A rebalance came between: the next owner reads the record again.
      if (describe(error) !== 'STALE_MEMBER_EPOCH') throw error
    })
    if (--left === 0) break
  }
  await consumer.close(true)
}

// A consumer with all defaults. The program must replace a stream that fails.
async function follow (bootstrap, topic, groupId, clientRack) {
  const { Consumer } = await library
  const consumer = new Consumer({
    clientId: 'it',
    bootstrapBrokers: bootstrap.split(','),
    groupId,
    ...(clientRack && { clientRack })
  })
  consumer.on('consumer:group:join', ({ assignments }) => lines.say('assigned',
    (assignments ?? []).flatMap(a => a.partitions).join(',')))
  for (;;) {
    try {
      const stream = await consumer.consume(
        { topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
      for await (const m of stream) {
        lines.say('record', m.partition, m.offset, lines.pack(m.value))
      }
    } catch (error) {
      console.error('the stream failed:', error.message)
    }
    await new Promise(resolve => setTimeout(resolve, 2000))
  }
}

async function offsets (bootstrap, topic, partition, timestamp) {
  const { Consumer, ListOffsetTimestamps } = await library
  const consumer = new Consumer(
    { ...connection(bootstrap), groupId: `seeker-${topic}` })
  const ask = async when => (await consumer.listOffsets(
    { topics: [topic], timestamp: when })).get(topic)[partition]
  lines.say('beginning', await ask(ListOffsetTimestamps.EARLIEST))
  lines.say('end', await ask(ListOffsetTimestamps.LATEST))
  const at = await ask(BigInt(timestamp))
  lines.say('at', at)
  const stream = await consumer.consume({
    topics: [topic],
    mode: 'manual',
    offsets: [{ topic, partition: Number(partition), offset: at }]
  })
  for await (const m of stream) {
    if (m.partition !== Number(partition)) continue
    lines.say('seek', lines.pack(m.value))
    break
  }
  await consumer.close(true)
}

const TOPICS = 2 // the type of resources
const SET = 0

async function admin (bootstrap, what, topic, partitions, value) {
  const { Admin } = await library
  const client = new Admin(connection(bootstrap))
  if (what === 'create') {
    await client.createTopics(
      { topics: [topic], partitions: Number(partitions), replicas: 1 })
  } else if (what === 'delete') {
    await client.deleteTopics({ topics: [topic] })
  } else if (what === 'grow') {
    await client.createPartitions({
      topics: [{ name: topic, count: Number(partitions), assignments: null }]
    })
  } else if (what === 'set') {
    await client.incrementalAlterConfigs({
      resources: [{
        resourceType: TOPICS,
        resourceName: topic,
        configs: [{ name: partitions, configOperation: SET, value }]
      }]
    })
  } else if (what === 'configs') {
    const [shown] = await client.describeConfigs({
      resources: [{ resourceType: TOPICS, resourceName: topic }]
    })
    for (const entry of shown.configs) lines.say(entry.name, entry.value)
  } else {
    for (const name of await client.listTopics()) lines.say(name)
  }
  await client.close()
}

async function groups (bootstrap, what, groupId, topic, offset) {
  const { Admin } = await library
  const client = new Admin(connection(bootstrap))
  if (what === 'describe') {
    const shown = (await client.describeGroups({ groups: [groupId] }))
      .get(groupId)
    lines.say(shown.state, shown.members.size)
  } else if (what === 'offsets') {
    const [shown] = await client.listConsumerGroupOffsets({
      groups: [groupId]
    })
    for (const of of shown.topics) {
      for (const at of of.partitions) {
        lines.say(of.name, at.partitionIndex, at.committedOffset)
      }
    }
  } else if (what === 'set') {
    await client.alterConsumerGroupOffsets({
      groupId,
      topics: [{
        name: topic, partitionOffsets: [{ partition: 0, offset: BigInt(offset) }]
      }]
    })
  } else if (what === 'delete') {
    await client.deleteGroups({ groups: [groupId] })
  } else {
    for (const id of (await client.listGroups()).keys()) lines.say(id)
  }
  await client.close()
}

async function cluster (bootstrap, topic, offset) {
  const { Admin } = await library
  const client = new Admin(connection(bootstrap))
  const [trimmed] = await client.deleteRecords({
    topics: [{
      name: topic, partitions: [{ partition: 0, offset: BigInt(offset) }]
    }]
  })
  lines.say('trimmed', trimmed.partitions[0].lowWatermark)
  const [broker] = await client.describeLogDirs(
    { topics: [{ name: topic, partitions: [0] }] })
  lines.say('bytes', broker.results[0].topics[0].partitions[0].partitionSize)
  await client.close()
}

// Calls `each` with the messages of a topic until it returns true.
async function readUntil (bootstrap, topic, settings, each) {
  const { Consumer } = await library
  const consumer = new Consumer(
    { ...connection(bootstrap), maxWaitTime: 100, ...settings })
  try {
    for await (const m of await consumer.consume({
      topics: [topic], autocommit: false, mode: 'committed', fallbackMode: 'earliest'
    })) {
      if (m.partition === 0 && await each(m, consumer)) break
    }
  } finally {
    await consumer.close(true)
  }
}

// The broker's code if the error has one, however deeply it is wrapped.
const describe = error => error.apiId ??
  (error.errors?.length ? describe(error.errors.at(-1)) : error.code)

async function transact () {
  const { Producer } = await library
  const producers = {}
  const open = {}
  return lines.transact({
    open (name, bootstrap, transactionalId, timeoutMs) {
      producers[name] = new Producer({
        ...connection(bootstrap),
        idempotent: true,
        transactionalId,
        // With its defaults, 0 and 0, a broker refuses an id that was used before.
        producerId: -1n,
        producerEpoch: -1,
        timeout: Number(timeoutMs)
      })
    },
    async begin (name) { open[name] = await producers[name].beginTransaction() },
    commit: name => open[name].commit(),
    abort: name => open[name].abort(),
    send: (name, topic, partition, value) => open[name].send({
      messages: [{ topic, partition: Number(partition), value: Buffer.from(value) }]
    }),
    async take (name, bootstrap, groupId, topic) {
      const values = []
      await readUntil(bootstrap, topic, { groupId }, async (m, consumer) => {
        await open[name].addConsumer(consumer)
        await open[name].addOffset(m)
        return values.push(String(m.value))
      })
      return values
    },
    async read (bootstrap, topic, fetchBytes, last) {
      const values = []
      await readUntil(bootstrap, topic, {
        groupId: crypto.randomUUID(), maxBytesPerPartition: Number(fetchBytes)
      }, m => values.push(String(m.value)) && values.includes(last))
      return values
    }
  }, describe)
}

lines.main({
  version, produce, consume, group, offsets, admin, groups, cluster, transact
})
