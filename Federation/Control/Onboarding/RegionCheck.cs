using System.Net.Sockets;
using System.Text;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Authentication;
using Protocol.Contracts.Control;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Control.Onboarding;

/// <summary>
/// Proves that a tenant can work in a region: signs in at its gateway with the tenant's credential, creates a topic, writes a record, reads it and deletes the
/// topic. The topic always has the same name, so the next check uses and deletes what an interrupted one left. If ACLs, a policy or a
/// quota of the tenant forbid the topic or the record, the gateway works all the same, and the check returns the reason.
/// </summary>
internal static class RegionCheck
{
    private const string Topic = Core.Tenancy.Policies.MirrorPolicy.CheckTopic;
    private const int TimeoutMs = 10_000;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>Whether the tenant's ACLs let a credential do all that the check does. If they forbade only the deletion, the topic would stay.</summary>
    public static bool IsAllowed(AclSet acls, IssuedCredential credential)
    {
        return May(AclOperation.Write) && May(AclOperation.Read) && May(AclOperation.Delete)
            && (May(AclOperation.Create) || May(AclOperation.Create, AclResource.Cluster, Acl.ClusterName));

        bool May(AclOperation operation, AclResource resource = AclResource.Topic, string name = Topic) =>
            acls.Allows(Acl.UserPrefix + credential.Principal, Acl.Wildcard, operation, resource, name);
    }

    /// <summary>
    /// Returns null when it has read the record, or the reason why the tenant may not write one. Throws <see cref="IOException"/> with the last problem when that
    /// takes too long.
    /// </summary>
    /// <param name="isAllowed">See <see cref="IsAllowed"/>. If false, the check only signs in.</param>
    public static async Task<string?> RunAsync(IssuedCredential credential, string region, SignInAddress address, bool isAllowed, TimeSpan patience, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(patience);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        string? problem = null;
        while (true)
        {
            try
            {
                await using var session = await TenantSession.SignInAsync(credential, address, both.Token).ConfigureAwait(false);
                return isAllowed ? await CheckAsync(session, both.Token).ConfigureAwait(false) : "the tenant's ACLs do not allow the test";
            }
            catch (Exception e) when (e is IOException or SocketException or WireFormatException)
            {
                // A new credential or topic takes a moment to be known everywhere.
                problem = e.Message;
            }
            catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
            {
                throw new IOException($"region {region} does not work for {credential.Username}: {problem ?? $"{address.Inside ?? address.Address} did not answer within {patience.TotalSeconds:0} s"}", e);
            }

            await Task.Delay(RetryDelay, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Tests whether a tenant's clients can connect to a region's gateway. It does not sign in, so it needs no password. Throws <see cref="IOException"/> if the gateway
    /// does not answer.
    /// </summary>
    public static async Task ConnectAsync(SignInAddress address, TimeSpan patience, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(patience);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await using var session = await TenantSession.ConnectAsync(address, address.SecurityProtocol, address.Ca, both.Token).ConfigureAwait(false);
            await session.CallAsync<SaslHandshakeRequest, SaslHandshakeResponse>(new() { Mechanism = SaslMechanisms.ScramSha512 }, 1, both.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or WireFormatException)
        {
            throw new IOException($"{address.Inside ?? address.Address}: {e.Message}", e);
        }
        catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"{address.Inside ?? address.Address} did not answer within {patience.TotalSeconds:0} s", e);
        }
    }

    /// <summary>Returns null when it has read a record, or the reason why the tenant may not write one.</summary>
    private static async Task<string?> CheckAsync(TenantSession session, CancellationToken cancel)
    {
        var created = await session.CallAsync<CreateTopicsRequest, CreateTopicsResponse>(
            new() { TimeoutMs = TimeoutMs, Topics = [new() { Name = Topic, NumPartitions = 1, ReplicationFactor = -1 }] }, 7, cancel).ConfigureAwait(false);
        if (created.Topics[0].ErrorCode == (short)ErrorCode.PolicyViolation)
        {
            return created.Topics[0].ErrorMessage ?? "a policy or quota does not allow the test's topic";
        }

        Check("create a topic", created.Topics[0].ErrorCode, created.Topics[0].ErrorMessage, ErrorCode.TopicAlreadyExists);

        var value = Encoding.UTF8.GetBytes($"check {Guid.NewGuid()}");
        var (offset, refusal) = await WriteAsync(session, value, cancel).ConfigureAwait(false);
        if (refusal is null)
        {
            await ReadAsync(session, value, offset, cancel).ConfigureAwait(false);
        }

        var deleted = await session.CallAsync<DeleteTopicsRequest, DeleteTopicsResponse>(new() { TimeoutMs = TimeoutMs, Topics = [new() { Name = Topic }] }, 6, cancel)
            .ConfigureAwait(false);
        Check("delete a topic", deleted.Responses[0].ErrorCode, deleted.Responses[0].ErrorMessage, ErrorCode.UnknownTopicOrPartition);
        return refusal;
    }

    /// <summary>Returns the record's offset, or the reason if a policy or quota forbids it.</summary>
    private static async Task<(long Offset, string? Refusal)> WriteAsync(TenantSession session, byte[] value, CancellationToken cancel)
    {
        var batch = new RecordBatchBuilder();
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, value);
        var produced = await session.CallAsync<ProduceRequest, ProduceResponse>(
            new()
            {
                Acks = -1,
                TimeoutMs = TimeoutMs,
                TopicData = [new() { Name = Topic, PartitionData = [new() { Index = 0, Records = new WireRecords(batch.Build()) }] }],
            },
            9,
            cancel).ConfigureAwait(false);
        var partition = produced.Responses[0].PartitionResponses[0];

        // A policy can require records with a schema, and this one has none.
        if ((ErrorCode)partition.ErrorCode is ErrorCode.PolicyViolation or ErrorCode.InvalidRecord)
        {
            return (-1, partition.ErrorMessage ?? "a policy or quota does not allow the test's record");
        }

        Check("write a record", partition.ErrorCode, partition.ErrorMessage, ErrorCode.None);
        return (partition.BaseOffset, null);
    }

    private static async Task ReadAsync(TenantSession session, byte[] value, long offset, CancellationToken cancel)
    {
        var fetched = await session.CallAsync<FetchRequest, FetchResponse>(
            new()
            {
                MaxWaitMs = 1000,
                MinBytes = 1,
                MaxBytes = 1024 * 1024,
                Topics = [new() { Topic = Topic, Partitions = [new() { FetchOffset = offset, PartitionMaxBytes = 1024 * 1024 }] }],
            },
            12,
            cancel).ConfigureAwait(false);
        Check("read a record", fetched.ErrorCode, null, ErrorCode.None);
        if (fetched.Responses.Count == 0)
        {
            throw new IOException("the record that was written cannot be read yet");
        }

        var partition = fetched.Responses[0].Partitions[0];
        Check("read a record", partition.ErrorCode, null, ErrorCode.None);
        if (!HasRecord(partition.Records.Memory.Span, value))
        {
            throw new IOException("the record that was written cannot be read yet");
        }
    }

    /// <summary>The records are decoded, because a broker with compression.type set stores them in its own codec.</summary>
    private static bool HasRecord(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> value)
    {
        var batches = new RecordBatchReader(bytes);
        while (batches.MoveNext())
        {
            using var records = new RecordReader(batches.Current);
            while (records.MoveNext())
            {
                if (records.Value.Span.SequenceEqual(value))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static void Check(string what, short code, string? message, ErrorCode expected)
    {
        if (code != (short)ErrorCode.None && code != (short)expected)
        {
            throw new IOException($"the gateway does not let the tenant {what}: {message ?? ((ErrorCode)code).ToString()}");
        }
    }
}
