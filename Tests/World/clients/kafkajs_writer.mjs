// kafkajs: BOOTSTRAP TOPIC PREFIX PARTITIONS. Writes the values PREFIX.0, PREFIX.1 and so on, one after the other to each partition, until SIGTERM. Prints a line
// for each acknowledgement, in the form of Apache Kafka's kafka-verifiable-producer.sh. An error ends it.
import { setTimeout as pause } from 'node:timers/promises';
import kafkajs from 'kafkajs';

const [, , bootstrap, topic, prefix, partitions] = process.argv;
const toErrors = () => ({ namespace, log }) => console.error(namespace, log.message);
// In kafkajs, idempotent producers should retry without a limit. The default is 5 retries, also for connections: a region that restarts can take longer.
// The longest delay between retries is the one of fed client-config.
const retry = { retries: Number.MAX_SAFE_INTEGER, maxRetryTime: 1000 };
const kafka = new kafkajs.Kafka({ clientId: 'writer', brokers: bootstrap.split(','), connectionTimeout: 60_000, retry, logLevel: kafkajs.logLevel.ERROR, logCreator: toErrors });
const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
let isStopped = false;
process.on('SIGTERM', () => { isStopped = true; });

await producer.connect();
for (let next = 0; !isStopped; next += Number(partitions)) {
  const messages = Array.from({ length: Number(partitions) }, (_, partition) => ({ partition, value: `${prefix}.${next + partition}` }));
  for (const { partition, baseOffset } of await producer.send({ topic, acks: -1, messages })) {
    console.log(JSON.stringify({ name: 'producer_send_success', partition, offset: Number(baseOffset), value: messages[partition].value }));
  }
  await pause(10);
}
await producer.disconnect();
