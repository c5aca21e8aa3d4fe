// Writes a record over gRPC, and reads it in another region. In a project of your own, add Protocol/Contracts/records.proto, and Grpc.Tools generates the client.
//
//   ./fed up
//   ./fed topic create sample-grpc-cs --home eu --mirror us
//   dotnet run Samples/records-grpc.cs
//
// Other addresses: dotnet run Samples/records-grpc.cs -- URL URL-TO-READ. A tenant adds the metadata `authorization` to each call.
#:package Grpc.Net.Client
#:project ../Protocol/Contracts/Protocol.Contracts.csproj
#:property PublishAot=false

using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Protocol.Contracts.Records;

string[] at = args is [_, _] ? args : ["http://127.0.0.1:8084", "http://127.0.0.1:8184"];
const string Topic = "sample-grpc-cs";
var deadline = DateTime.UtcNow.AddSeconds(30);

// With a key, the call can be repeated after a failure, and stores the record once.
using var eu = GrpcChannel.ForAddress(at[0]);
var flight = new NewRecord { Key = ByteString.CopyFromUtf8("LHR"), Value = ByteString.CopyFromUtf8("BA117 to JFK") };
var request = new ProduceRequest { Topic = Topic, Records = { flight }, IdempotencyKey = $"{Guid.NewGuid()}" };
var written = (await new RecordService.RecordServiceClient(eu).ProduceAsync(request, deadline: deadline)).Results[0];
Console.WriteLine($"written: partition {written.Partition}, offset {written.Offset}");

// An application would store response.Cursor, with which From continues in any region.
using var us = GrpcChannel.ForAddress(at[1]);
using var read = new RecordService.RecordServiceClient(us).Read(new ReadRequest { Topic = Topic, From = "earliest", Follow = true, Limit = 1 }, deadline: deadline);
await foreach (var response in read.ResponseStream.ReadAllAsync())
{
    foreach (var record in response.Records)
    {
        Console.WriteLine($"read: {record.Value.ToStringUtf8()}");
    }
}
