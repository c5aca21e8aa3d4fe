using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Grants;

/// <summary>
/// Follows a tenant's attached topics in the ledger. Requests also find topics by name, so it checks that the cluster has the granted
/// topics under these names, and no others. Thread-safe.
/// </summary>
internal sealed class Attachments(IFederationView? ledger, TenantView view)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private volatile Listed _listed = new(null, HasOneId: false, AttachedTopics.None);
    private volatile Checked? _checked;

    /// <summary>The topics according to the present ledger; the same object until they change.</summary>
    public AttachedTopics Granted
    {
        get
        {
            var (listed, image) = (_listed, ledger?.Image);
            if (image is null || image.Grants.IsEmpty)
            {
                return AttachedTopics.None;
            }

            var hasOneId = ledger!.HasSafeDefaults;
            if (!ReferenceEquals(listed.Image, image) || listed.HasOneId != hasOneId)
            {
                var topics = AttachedTopics.Of(image, view.Names.Tenant.Name, view.Region, hasOneId);
                _listed = listed = new(image, hasOneId, topics.Reuse(listed.Topics));
            }

            return listed.Topics;
        }
    }

    /// <summary>Lets a request read the attached topics. False: call <see cref="CheckAsync"/> instead.</summary>
    public bool TryApply(GatewayRequest r)
    {
        if (r.Granted.IsEmpty || !AttachedTopics.AreReadBy(r.Key))
        {
            return true;
        }

        if (LastCheckFor(r) is not { } last || IsDue(r, last))
        {
            return false;
        }

        r.Use(last.Topics);
        return true;
    }

    /// <summary>Asks the cluster, and lets the request read the topics that it has. Throws <see cref="IOException"/>.</summary>
    public async ValueTask CheckAsync(GatewayRequest r)
    {
        var question = MetadataLookUp.Of(r.Granted.Served.Select(static topic => topic.ClusterName));
        using var reply = r.Connection.AnyBroker() is { } broker
            ? await r.AskFirstAsync<MetadataResponse>(broker, question, RequestRoutes.MetadataVersion).ConfigureAwait(false) : null;
        if (reply is null)
        {
            r.Use(LastCheckFor(r)?.Topics ?? throw new IOException("no broker says which shared topics the cluster has"));
            return;
        }

        var topics = r.Granted.Check(reply.Message).Reuse(_checked?.Topics);
        var hasAll = reply.Message.Topics.TrueForAll(topic => topics.ByClusterId(topic.TopicId) is not null);
        _checked = new(r.Granted, r.Cluster, topics, hasAll, r.Connection.Clock.Monotonic);
        r.Use(topics);
    }

    private Checked? LastCheckFor(GatewayRequest r) =>
        _checked is { } last && last.Granted == r.Granted && last.Cluster == r.Cluster ? last : null;

    /// <summary>The deletion of a topic changes the ledger. So once all topics are there, fetches need not wait for more checks.</summary>
    private bool IsDue(GatewayRequest r, Checked last)
    {
        var mayHaveChanged = !last.HasAll || ledger!.Trouble is not null || r.Key == ApiKey.Metadata;
        return mayHaveChanged && r.Connection.Clock.Monotonic - last.At >= CheckInterval;
    }

    private sealed record Listed(FederationImage? Image, bool HasOneId, AttachedTopics Topics);

    private sealed record Checked(AttachedTopics Granted, UpstreamCluster Cluster, AttachedTopics Topics, bool HasAll, Instant At);
}
