// serialized.mjs REGISTRY NAME: registers each kind of top-level schema, and prints what Confluent's serializers write for it.
import { createRequire } from 'node:module';
import { createFileRegistry, createMutableRegistry, fromJson } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';

const { AvroSerializer, HeaderSchemaIdSerializer, JsonSerializer, ProtobufSerializer, SchemaRegistryClient, SerdeType } =
  createRequire(import.meta.url)('@confluentinc/schemaregistry');
const [, , registry, name] = process.argv;

const record = (name, fields) => ({ type: 'record', name, fields: Object.entries(fields).map(([name, type]) => ({ name, type })) });
const avro = (schema, json, native = json) => ({ format: 'avro', schemaType: 'AVRO', schema, json, native, Serializer: AvroSerializer });
const jsonSchema = (type, json) =>
  ({ format: 'jsonschema', schemaType: 'JSON', schema: { type }, json, native: json, Serializer: JsonSerializer });

function protobuf(syntax, message = 'First') {
  const field = [
    { name: 'city', jsonName: 'city', number: 1, type: 'TYPE_STRING', label: 'LABEL_OPTIONAL' },
    { name: 'n', jsonName: 'n', number: 2, type: 'TYPE_INT32', label: 'LABEL_OPTIONAL' },
    { name: 'ids', jsonName: 'ids', number: 3, type: 'TYPE_SINT32', label: 'LABEL_REPEATED' },
  ];
  const messageType = [{ name: 'First', field }, { name: 'Second', field }];
  const file = [{ name: 'city.proto', package: 'world', ...syntax, messageType }];
  const type = createFileRegistry(fromJson(FileDescriptorSetSchema, { file })).getMessage(`world.${message}`);
  const json = { city: 'Oslo', n: 0, ids: [1, -2] };
  const options = { autoRegisterSchemas: true, registry: createMutableRegistry(type) };
  return { format: 'protobuf', message, json, native: fromJson(type, json), options, Serializer: ProtobufSerializer };
}

const kinds = [
  avro({ type: 'string' }, 'Zürich'), avro({ type: 'int' }, -7), avro({ type: 'long' }, 1772582400000), avro({ type: 'boolean' }, true),
  avro({ type: 'float' }, 1.5), avro({ type: 'double' }, 0.1), avro({ type: 'bytes' }, 'abÿ', Buffer.from('abÿ', 'latin1')),
  avro({ type: 'fixed', name: 'Code', size: 2 }, 'NO', Buffer.from('NO')), avro({ type: 'enum', name: 'Side', symbols: ['A', 'B'] }, 'B'),
  avro({ type: 'array', items: 'int' }, [1, 2]), avro({ type: 'map', values: 'int' }, { a: 1 }), avro(['null', 'string'], 'Oslo'),
  avro([record('Opened', { id: 'int' }), record('Closed', { id: 'int' })], { Closed: { id: 1 } }),
  // Without a frame, this record begins like one: 0, and the id 2.
  avro(record('City', { a: 'int', b: 'int', c: 'int', d: 'int', e: 'int', city: 'string' }),
      { a: 0, b: 0, c: 0, d: 0, e: 1, city: 'Oslo' }),
  jsonSchema('object', { city: 'Zürich' }), jsonSchema('array', [1, null]), jsonSchema('string', 'Oslo'), jsonSchema('number', 1.5),
  jsonSchema('boolean', true),
  protobuf({ syntax: 'proto2' }), protobuf({ syntax: 'proto3' }), protobuf({ syntax: 'proto3' }, 'Second'),
  protobuf({ syntax: 'editions', edition: 'EDITION_2023' }),
  protobuf({ syntax: 'editions', edition: 'EDITION_2023', options: { features: { fieldPresence: 'IMPLICIT' } } }),
];

for (const [index, { format, schemaType, schema, message, json, native, options, Serializer }] of kinds.entries()) {
  const client = new SchemaRegistryClient({ baseURLs: [registry], cacheCapacity: 100 });
  const line = { topic: `${name}-${index}`, format, message, json };
  for (const [part, serde] of [['key', SerdeType.KEY], ['value', SerdeType.VALUE]]) {
    if (schema) {
      await client.register(`${line.topic}-${part}`, { schemaType, schema: JSON.stringify(schema) }, false);
    }

    const headers = {};
    const write = more => new Serializer(client, serde, { ...options ?? { useLatestVersion: true }, ...more })
      .serialize(line.topic, native, headers).then(bytes => bytes.toString('base64'));
    const [framed, bare] = [await write({}), await write({ schemaIdSerializer: HeaderSchemaIdSerializer })];
    line[part] = { framed, bare, header: headers[`__${part}_schema_id`].toString('base64') };
  }

  console.log(JSON.stringify(line));
}
