// Encrypts and decrypts a field with @confluentinc/schemaregistry. See ../README.md.
import { createRequire } from 'node:module';

const confluent = createRequire(import.meta.url)('@confluentinc/schemaregistry');
const [url, userInfo, secret, command, ...rest] = process.argv.slice(2);
const days = command === 'write' ? Number(rest[2]) : 0;
confluent.FieldEncryptionExecutor.registerWithClock({ now: () => Date.now() + days * 86_400_000 });
confluent.LocalKmsDriver.register();
const client = new confluent.SchemaRegistryClient({ baseURLs: [url], basicAuthCredentials: { credentialsSource: 'USER_INFO', userInfo } });

if (command === 'write') {
  const serializer = new confluent.AvroSerializer(client, confluent.SerdeType.VALUE, { useLatestVersion: true, ruleConfig: { secret } });
  console.log((await serializer.serialize(rest[0], { card: rest[1] })).toString('base64'));
} else {
  const deserializer = new confluent.AvroDeserializer(client, confluent.SerdeType.VALUE, { ruleConfig: { secret } });
  for (const [topic, value] of rest.map(pair => pair.split(':'))) {
    console.log((await deserializer.deserialize(topic, Buffer.from(value, 'base64'))).card);
  }
}
