using Federation.Core.Tenancy.Acls;
using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Federation.Gateway.Apis;

/// <summary>Decides who may give a group which dead-letter topic. Brokers write to it with their own rights, so the client must have the right to write to it.</summary>
internal static class DeadLetterSettings
{
    /// <summary>Why the client must not choose the topic, by the tenant's name; null if it may. The cluster checks the topic itself.</summary>
    public static (ErrorCode Error, string Reason)? Refusal(GatewayRequest r, string topic) =>
        !topic.StartsWith(DeadLetter.TopicPrefix, StringComparison.Ordinal)
            ? (ErrorCode.InvalidConfig, $"The dead-letter topic must be one of tenant {r.Tenant.Names.Tenant}, and its name must begin with '{DeadLetter.TopicPrefix}'.")
        : r.Access?.May(AclOperation.Write, AclResource.Topic, topic) == false
            ? (ErrorCode.TopicAuthorizationFailed, r.Refusal = $"{r.Connection.AclPrincipal} needs an ACL that allows Write on the dead-letter topic.")
        : WhyElsewhere(r.Tenant, topic);

    private static (ErrorCode Error, string Reason)? WhyElsewhere(Tenant tenant, string topic) =>
        tenant.HomeOfCopy(tenant.Names.TopicToCluster(topic)) is not { } home ? null : (
            ErrorCode.InvalidConfig,
            $"The dead-letter topic {topic} has its home in region {home}. "
                + "The group needs one whose home is the region in which it reads.");
}
