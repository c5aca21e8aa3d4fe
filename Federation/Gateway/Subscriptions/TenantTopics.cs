using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Subscriptions;

/// <summary>The names of all topics of a tenant, shared by its consumers that subscribe with regular expressions. Thread-safe.</summary>
internal sealed class TenantTopics
{
    /// <summary>A consumer gets a new topic with its first heartbeat after this time.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(3);

    private const short MetadataVersion = 12;

    private volatile Listed? _listed;

    /// <summary>The tenant's names; the same object as long as they stay the same. Null if the cluster does not answer.</summary>
    /// <param name="since">The list is not older than this.</param>
    public async ValueTask<IReadOnlyList<string>?> ListAsync(GatewayRequest r, Instant since)
    {
        if (_listed is { } known && known.At >= since && known.Attached == r.Attached)
        {
            return known.Names;
        }

        // Consumers that ask at the same time share one answer.
        await r.Tenant.LongMetadataTurn.WaitAsync(r.Closed).ConfigureAwait(false);
        try
        {
            var (earlier, now) = (_listed, r.Connection.Clock.Monotonic);
            if (earlier?.At >= since && earlier.Attached == r.Attached)
            {
                return earlier.Names;
            }

            var question = MetadataLookUp.OfAll(r.Tenant.Names.Prefix);
            using var reply = r.Connection.AnyBroker() is { } broker ? await r.AskFirstAsync<MetadataResponse>(broker, question, MetadataVersion).ConfigureAwait(false) : null;
            if (reply is null)
            {
                return null;
            }

            r.Tenant.Filter.MetadataOfAll(reply.Message);
            var own = reply.Message.Topics.Select(topic => r.Names.ToTenant(topic.Name!)).Where(name => r.Attached.ByAlias(name) is null);
            string[] names = [.. own.Concat(r.Attached.Served.Select(static topic => topic.Alias)).Order(StringComparer.Ordinal)];
            return (_listed = new(earlier?.Names.SequenceEqual(names) == true ? earlier.Names : names, now, r.Attached)).Names;
        }
        finally
        {
            r.Tenant.LongMetadataTurn.Release();
        }
    }

    private sealed record Listed(string[] Names, Instant At, AttachedTopics Attached);
}
