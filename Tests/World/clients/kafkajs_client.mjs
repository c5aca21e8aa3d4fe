// kafkajs: produce BOOTSTRAP TOPIC FILE | consume BOOTSTRAP TOPIC COUNT | flood BOOTSTRAP TOPIC RATE. README.md here says more.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const [, , verb, bootstrap, topic, argument] = process.argv;
const which = process.env.KAFKA_JS ?? 'kafkajs';
const library = createRequire(import.meta.url)(which === 'kafkajs' ? 'kafkajs' : '@confluentinc/kafka-javascript');
const { Kafka, logLevel } = which === 'kafkajs' ? library : library.KafkaJS;
const native = which !== 'kafkajs';
const settings = { clientId: `world-${which}`, brokers: [bootstrap], logLevel: logLevel.ERROR };
// Standard output carries the records alone.
const toErrors = () => ({ namespace, log }) => console.error(namespace, log.message);
const kafka = new Kafka(native ? { kafkaJS: settings } : { ...settings, connectionTimeout: 60_000, logCreator: toErrors });
// In kafkajs, idempotent producers should retry without a limit. The default is 5 retries.
const producerSettings = native ? { kafkaJS: { acks: -1 } } : { idempotent: true, maxInFlightRequests: 1, retry: { retries: Number.MAX_SAFE_INTEGER } };
const text = data => (data === null || data === undefined ? '' : Buffer.from(data).toString('base64'));

async function produce() {
  const producer = kafka.producer(producerSettings);
  await producer.connect();
  const records = readFileSync(argument, 'utf8').split('\n').filter(Boolean).map(line => JSON.parse(line));
  for (let at = 0; at < records.length; at += 2000) {
    await producer.send({
      topic,
      ...(native ? {} : { acks: -1, compression: 1 }),
      messages: records.slice(at, at + 2000).map(({ k, v }) => ({ key: k, value: v, headers: { client: which } })),
    });
  }
  await producer.disconnect();
}

async function consume() {
  const count = Number(argument);
  const group = { groupId: `world-${which}-${Date.now()}` };
  // A consumer of kafkajs disconnects when its last fetch has ended, by default after 5 s.
  const consumer = kafka.consumer(native ? { kafkaJS: { ...group, fromBeginning: true, autoCommit: false } } : { ...group, maxWaitTimeInMs: 200 });
  await consumer.connect();
  await consumer.subscribe(native ? { topics: [topic] } : { topics: [topic], fromBeginning: true });
  // The consumer commits no offsets. So after a rebalance, it reads from the beginning again.
  const lines = new Map();
  await new Promise((resolve, reject) => {
    const late = setTimeout(() => reject(new Error(`only ${lines.size} of ${count} records came`)), 300_000);
    const run = {
      eachMessage: async ({ partition, message }) => {
        const headers = Object.entries(message.headers ?? {}).map(([name, data]) => `${name}=${text(data)}`).join(',');
        lines.set(`${partition} ${message.offset}`, [partition, message.offset, message.timestamp, text(message.key), text(message.value), headers].join('\t'));
        if (lines.size === count) {
          clearTimeout(late);
          resolve();
        }
      },
    };
    consumer.run(native ? run : { ...run, autoCommit: false }).catch(reject);
  });
  await new Promise(done => process.stdout.write([...lines.values()].join('\n') + '\n', done));
  await consumer.disconnect();
}

async function flood() {
  const producer = kafka.producer(producerSettings);
  await producer.connect();
  const value = randomBytes(8000);
  const messages = Array.from({ length: 8 }, () => ({ value }));
  const started = Date.now();
  for (let sent = 0; ; sent += messages.length * value.length) {
    const early = (sent * 1000) / Number(argument) - (Date.now() - started);
    if (early > 0) {
      await new Promise(done => setTimeout(done, early));
    }
    await producer.send({ topic, ...(native ? {} : { acks: -1 }), messages });
  }
}

await { produce, consume, flood }[verb]();
process.exit(0);
