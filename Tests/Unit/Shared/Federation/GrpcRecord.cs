using Google.Protobuf;
using Protocol.Contracts.Records;

namespace Tests.Unit.Bridge;

internal static class GrpcRecord
{
    public static NewRecord Of(string value) => new() { Value = ByteString.CopyFromUtf8(value) };
}
