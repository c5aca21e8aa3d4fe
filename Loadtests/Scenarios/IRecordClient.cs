namespace Loadtests.Scenarios;

/// <summary>An application that writes to one topic and reads it without a Kafka client.</summary>
internal interface IRecordClient : IDisposable
{
    /// <summary>Writes a record. Returns the error; null if the record is stored. Thread-safe.</summary>
    Task<string?> WriteAsync(byte[] value, CancellationToken cancel);

    /// <summary>Reads until the stream ends, fails or is cancelled. The first call starts at the beginning of the topic, and later ones continue.</summary>
    Task FollowAsync(Action<ReadOnlySpan<byte>> arrived, CancellationToken cancel);
}
