// The driver of kafkajs (see README.md).
'use strict'

const path = require('node:path')
const { createRequire } = require('node:module')
const load = createRequire(
  path.join(String(process.env.IT_BUILD), 'node', 'package.json'))
const {
  Kafka, CompressionTypes, CompressionCodecs, logLevel
} = load('kafkajs')
// The compiled part of lz4 is not built here: what it gives browsers does.
load('lz4/lib/utils-js.js')
load.cache[load.resolve('lz4/lib/utils.js')] =
  load.cache[load.resolve('lz4/lib/utils-js.js')]
const SnappyCodec = load('kafkajs-snappy')
const LZ4Codec = load('kafkajs-lz4')
const lines = require('./lines.js')

CompressionCodecs[CompressionTypes.Snappy] = SnappyCodec
CompressionCodecs[CompressionTypes.LZ4] = new LZ4Codec().codec

const security = login => login && {
  ssl: { ca: [login.ca] },
  sasl: {
    mechanism: login.mechanism.toLowerCase(),
    username: login.user,
    password: login.password,
    oauthBearerProvider: async () => ({ value: login.token })
  }
}

const connect = bootstrap => new Kafka(
  { brokers: [bootstrap], logLevel: logLevel.ERROR, ...security(lines.login()) })

async function version () {
  lines.say(load('kafkajs/package.json').version)
}

// kafkajs has an object for headers: a name that repeats holds a list.
function headersObject (pairs) {
  const object = {}
  for (const [name, value] of pairs) {
    const before = object[name]
    object[name] = before === undefined ? value : [].concat(before, value)
  }
  return object
}

const headerPairs = object => Object.entries(object).flatMap(
  ([name, value]) => [].concat(value).map(v => [name, v]))

async function produce (bootstrap, topic, options) {
  const producer = connect(bootstrap).producer(
    options.idempotent ? { idempotent: options.idempotent === '1' } : {})
  await producer.connect()
  const settings = {}
  if (options.codec) {
    const name = Object.keys(CompressionTypes).find(
      n => n.toLowerCase() === options.codec)
    if (!name) throw new Error(`kafkajs has no codec ${options.codec}`)
    settings.compression = CompressionTypes[name]
  }
  if (options.acks) {
    settings.acks = options.acks === 'all' ? -1 : Number(options.acks)
  }
  const messages = lines.recordsIn().map(
    r => ({ ...r, headers: headersObject(r.headers) }))
  const answer = await lines.sendAll(messages, options,
    messages => producer.send({ topic, messages, ...settings }))
  if (answer.some(part => part.errorCode !== 0)) {
    throw new Error(JSON.stringify(answer))
  }
  const offset = options.offsets ? answer[0].baseOffset : '-'
  for (const m of messages) lines.say(m.partition ?? '-', offset)
  await producer.disconnect()
}

async function consume (bootstrap, topic, count) {
  const consumer = connect(bootstrap).consumer(
    { groupId: `reader-${topic}-${process.pid}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  let left = Number(count)
  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, e => reject(e.payload.error))
    consumer.run({
      eachMessage: async ({ partition, message: m }) => {
        if (left <= 0) return
        lines.recordOut(partition, m.offset, m.timestamp, m.key, m.value,
          headerPairs(m.headers))
        if (--left === 0) resolve(null)
      }
    }).catch(reject)
  })
  await consumer.disconnect()
}

async function group (bootstrap, topic, groupId, options) {
  if (options.auto) return follow(bootstrap, topic, groupId, options)
  const settings = { groupId, rackId: options.rack }
  if (options.session_ms) settings.sessionTimeout = Number(options.session_ms)
  if (options.heartbeat_ms) {
    settings.heartbeatInterval = Number(options.heartbeat_ms)
  }
  const consumer = connect(bootstrap).consumer(settings)
  let left = Number(options.count ?? Infinity)
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: options.reset !== 'latest' })
  consumer.on(consumer.events.GROUP_JOIN, e => lines.say('assigned',
    (e.payload.memberAssignment[topic] ?? []).sort((a, b) => a - b).join(',')))
  await new Promise((resolve, reject) => {
    process.on('SIGTERM', resolve)
    consumer.on(consumer.events.CRASH, e => reject(e.payload.error))
    consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch, resolveOffset }) => {
        for (const m of batch.messages) {
          if (left <= 0) return
          lines.say('record', batch.partition, m.offset, lines.pack(m.value))
          resolveOffset(m.offset)
          left--
        }
        await consumer.commitOffsets([{
          topic,
          partition: batch.partition,
          offset: String(BigInt(batch.lastOffset()) + 1n)
        }]).catch(error => {
          // kafkajs rejoins after a rebalance only if it sees the broker's error.
          throw error.cause ?? error
        })
        lines.say('committed')
        if (left <= 0) resolve(null)
      }
    }).catch(reject)
  })
  await consumer.disconnect()
}

// A consumer with all defaults, which commits and restarts by itself.
async function follow (bootstrap, topic, groupId, options) {
  const consumer = new Kafka(
    { brokers: bootstrap.split(','), logLevel: logLevel.ERROR })
    .consumer({
      groupId,
      rackId: options.rack,
      metadataMaxAge: options.age_ms && Number(options.age_ms)
    })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  consumer.on(consumer.events.GROUP_JOIN, e => lines.say('assigned',
    (e.payload.memberAssignment[topic] ?? []).sort((a, b) => a - b).join(',')))
  await consumer.run({
    eachMessage: async ({ partition, message }) =>
      lines.say('record', partition, message.offset, lines.pack(message.value))
  })
  await new Promise(resolve => process.on('SIGTERM', resolve))
  await consumer.disconnect()
}

async function offsets (bootstrap, topic, partition, timestamp) {
  const kafka = connect(bootstrap)
  const admin = kafka.admin()
  await admin.connect()
  const ours = p => p.partition === Number(partition)
  const ends = (await admin.fetchTopicOffsets(topic)).find(ours)
  lines.say('beginning', ends.low)
  lines.say('end', ends.high)
  const at = (await admin.fetchTopicOffsetsByTimestamp(
    topic, Number(timestamp))).find(ours).offset
  lines.say('at', at)
  await admin.disconnect()

  const consumer = kafka.consumer({ groupId: `seeker-${topic}` })
  await consumer.connect()
  await consumer.subscribe({ topic })
  await new Promise((resolve, reject) => {
    let done = false
    consumer.on(consumer.events.CRASH, e => reject(e.payload.error))
    consumer.run({
      eachMessage: async ({ partition: from, message }) => {
        if (from !== Number(partition) || done) return
        done = true
        lines.say('seek', lines.pack(message.value))
        resolve(null)
      }
    }).catch(reject)
    consumer.seek({ topic, partition: Number(partition), offset: at })
  })
  await consumer.disconnect()
}

const TOPICS = 2 // the type of resources

async function admin (bootstrap, what, topic, partitions, value) {
  const client = connect(bootstrap).admin()
  await client.connect()
  if (what === 'create') {
    await client.createTopics({
      topics: [{ topic, numPartitions: Number(partitions) }]
    })
  } else if (what === 'delete') {
    await client.deleteTopics({ topics: [topic] })
  } else if (what === 'grow') {
    await client.createPartitions({
      topicPartitions: [{ topic, count: Number(partitions) }]
    })
  } else if (what === 'set') {
    await client.alterConfigs({
      resources: [{
        type: TOPICS, name: topic, configEntries: [{ name: partitions, value }]
      }]
    })
  } else if (what === 'configs') {
    const { resources } = await client.describeConfigs({
      resources: [{ type: TOPICS, name: topic }]
    })
    for (const entry of resources[0].configEntries) {
      lines.say(entry.configName, entry.configValue)
    }
  } else {
    for (const name of await client.listTopics()) lines.say(name)
  }
  await client.disconnect()
}

async function groups (bootstrap, what, groupId, topic, offset) {
  const client = connect(bootstrap).admin()
  await client.connect()
  if (what === 'describe') {
    const { groups: [shown] } = await client.describeGroups([groupId])
    lines.say(shown.state, shown.members.length)
  } else if (what === 'offsets') {
    for (const of of await client.fetchOffsets({ groupId })) {
      for (const at of of.partitions) {
        lines.say(of.topic, at.partition, at.offset)
      }
    }
  } else if (what === 'set') {
    await client.setOffsets({
      groupId, topic, partitions: [{ partition: 0, offset }]
    })
  } else if (what === 'delete') {
    await client.deleteGroups([groupId])
  } else {
    for (const one of (await client.listGroups()).groups) {
      lines.say(one.groupId)
    }
  }
  await client.disconnect()
}

async function cluster (bootstrap, topic, offset) {
  const client = connect(bootstrap).admin()
  await client.connect()
  lines.say('controller', (await client.describeCluster()).controller)
  await client.deleteTopicRecords({
    topic, partitions: [{ partition: 0, offset }]
  })
  const moves = await client.listPartitionReassignments({})
  lines.say('reassignments', moves.topics.length)
  await client.disconnect()
}

// Calls `each` with the messages of a topic until it returns true.
async function readUntil (bootstrap, topic, settings, each) {
  const consumer = connect(bootstrap).consumer(
    { maxWaitTimeInMs: 100, ...settings })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  let done = false
  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, e => reject(e.payload.error))
    consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message }) => {
        if (done || partition !== 0) return
        done = await each(message).catch(reject)
        if (done) resolve(null)
      }
    }).catch(reject)
  }).finally(() => consumer.disconnect())
}

function transact () {
  const producers = {}
  const open = {}
  return lines.transact({
    async open (name, bootstrap, transactionalId, timeoutMs) {
      producers[name] = connect(bootstrap).producer({
        transactionalId,
        transactionTimeout: Number(timeoutMs),
        idempotent: true,
        maxInFlightRequests: 1
      })
      await producers[name].connect()
    },
    async begin (name) { open[name] = await producers[name].transaction() },
    commit: name => open[name].commit(),
    abort: name => open[name].abort(),
    async send (name, topic, partition, value) {
      await open[name].send(
        { topic, messages: [{ partition: Number(partition), value }] })
    },
    async take (name, bootstrap, groupId, topic) {
      const values = []
      await readUntil(bootstrap, topic, { groupId }, async m => {
        const offset = String(BigInt(m.offset) + 1n)
        await open[name].sendOffsets({
          consumerGroupId: groupId,
          topics: [{ topic, partitions: [{ partition: 0, offset }] }]
        })
        return values.push(String(m.value))
      })
      return values
    },
    async read (bootstrap, topic, fetchBytes, last) {
      const values = []
      await readUntil(bootstrap, topic, {
        groupId: crypto.randomUUID(), maxBytesPerPartition: Number(fetchBytes)
      }, async m => values.push(String(m.value)) && values.includes(last))
      return values
    }
  }, error => error.type ?? error.cause?.type ?? error.name)
}

lines.main({
  version, produce, consume, group, offsets, admin, groups, cluster, transact
})
