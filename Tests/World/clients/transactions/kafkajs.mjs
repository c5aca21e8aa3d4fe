// kafkajs. README.md in the parent folder describes the steps.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const [, , bootstrap, authority, username, password, name, far] = process.argv;
const { Kafka, Partitioners, logLevel } = createRequire(import.meta.url)('kafkajs');
const partitions = [0, 1, 2];
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  ssl: { ca: [readFileSync(authority)] },
  sasl: { mechanism: 'plain', username, password },
  connectionTimeout: 60_000,
  retry: { retries: 20, maxRetryTime: 2_000 },
  logLevel: logLevel.NOTHING,
});

async function start() {
  const producer = kafka.producer({ transactionalId: name, idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return producer;
}

async function write(transaction, value, offset) {
  await transaction.send({ topic: name, messages: partitions.map((partition) => ({ partition, value })) });
  if (offset) {
    await transaction.sendOffsets({ consumerGroupId: name, topics: [{ topic: name, partitions: [{ partition: 0, offset }] }] });
  }

  return transaction;
}

const first = await start();
if (far) {
  const refused = await first.transaction();
  await refused.send({ topic: far, messages: [{ value: 'far' }] }).catch((e) => console.log(e.type === 'POLICY_VIOLATION' ? 'refused' : e));
  await refused.abort();
}

await (await write(await first.transaction(), 'committed', '1')).commit();
await (await write(await first.transaction(), 'aborted', '2')).abort();
const fenced = await write(await first.transaction(), 'fenced', '3');
const second = await (await start()).transaction();
await fenced.commit().catch((e) => console.log(e.type === 'INVALID_PRODUCER_EPOCH' ? 'fenced' : e));
await (await write(second, 'second')).commit();

const consumer = kafka.consumer({ groupId: `${name}-reader`, readUncommitted: false, maxWaitTimeInMs: 100 });
await consumer.connect();
await consumer.subscribe({ topics: [name], fromBeginning: true });
let ended = 0;
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ partition, message }) => {
    console.log(`${partition} ${message.value}`);
    if (`${message.value}` === 'second' && ++ended === partitions.length) {
      process.exit(0);
    }
  },
});
