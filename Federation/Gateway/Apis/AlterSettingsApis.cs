using Federation.Core.Homes;
using Federation.Core.Tenancy;
using Federation.Core.WriteGuards;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Changed = Protocol.Wire.Messages.IncrementalAlterConfigsRequest.AlterConfigsResource;
using Replaced = Protocol.Wire.Messages.AlterConfigsRequest.AlterConfigsResource;

namespace Federation.Gateway.Apis;

/// <summary>
/// An API that changes settings. A tenant can change the settings of its topics and groups, with three exceptions. Settings of brokers apply to all tenants, so
/// they are refused. So are settings of a mirror: it takes over the settings of its home, which would overwrite the change. So are settings of the schema log:
/// with another cleanup.policy, schemas would expire. The operator's policies limit the retention.
/// </summary>
internal abstract class AlterSettingsApi<TRequest, TResponse, TResource> : GatewayApi<TRequest, TResponse>
    where TRequest : class, IWireMessage<TRequest>, new()
    where TResponse : class, IWireMessage<TResponse>, new()
{
    protected abstract List<TResource> Resources(TRequest request);

    protected abstract (sbyte Type, string Name) Of(TResource resource);

    /// <summary>Names and values of the settings, which the cluster's error texts may repeat.</summary>
    protected abstract IEnumerable<string?> Words(TResource resource);

    /// <summary>The value that the request gives to a setting; null if it does not set it.</summary>
    protected abstract string? ValueOf(TResource resource, string setting);

    /// <summary>Sets a setting that the request would return to the cluster's default.</summary>
    protected abstract void Complete(TResource resource, string setting, string value);

    /// <summary>Replaces each value that the request has for a setting.</summary>
    protected abstract void Rewrite(TResource resource, string setting, Func<string, string> rewrite);

    /// <summary>What the request does to rpo.max and rpo.regions.</summary>
    protected abstract SettingChanges RpoOf(TResource resource);

    /// <summary>Removes these two settings from the request.</summary>
    protected abstract void RemoveRpo(TResource resource);

    /// <summary>Removes the answer for a topic if the cluster has accepted its change. Returns whether it has.</summary>
    protected abstract bool TakeAccepted(TResponse response, string topic);

    /// <summary>Adds the answer for a resource that the gateway itself has decided about.</summary>
    protected abstract void Refuse(TResponse response, TResource resource, ErrorCode error, string? reason);

    protected override TResponse Refused(GatewayRequest r, TRequest request, ErrorCode error, string? reason)
    {
        var response = new TResponse();
        Resources(request).ForEach(resource => Refuse(response, resource, error, reason));
        return response;
    }

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, TRequest request)
    {
        var said = Resources(request).SelectMany(Words).Select(static word => word ?? "").ToHashSet(StringComparer.Ordinal);
        var refused = Resources(request).Select(resource => (Resource: resource, Why: Prepare(r, resource)))
            .Where(refused => refused.Why is not null).ToList();
        Resources(request).RemoveAll(resource => refused.Exists(other => ReferenceEquals(other.Resource, resource)));
        if (refused.Count > 0 && Resources(request).Count == 0)
        {
            return r.Write(WithRefused(new TResponse()));
        }

        var forLedger = TakeRpo(r, request);
        using var reply = await AskAsync(r, Controller(r), request).ConfigureAwait(false);
        if (reply is null)
        {
            return Answer.Close;
        }

        foreach (var (resource, command) in forLedger.Where(one => !r.IsTrial && TakeAccepted(reply.Message, Of(one.Resource).Name)))
        {
            var (error, reason) = await r.ExecuteAsync(command).ConfigureAwait(false);
            Refuse(reply.Message, resource, error == ErrorCode.DuplicateResource ? ErrorCode.PolicyViolation : error, reason);
        }

        r.ToTenant(reply.Message, said: said.Contains);
        return r.Write(WithRefused(reply.Message));

        TResponse WithRefused(TResponse response)
        {
            refused.ForEach(one => Refuse(response, one.Resource, one.Why!.Value.Error, one.Why.Value.Reason));
            return response;
        }
    }

    /// <summary>Prepares a change for the cluster. Returns the reason if it is refused, else null.</summary>
    private (ErrorCode Error, string Reason)? Prepare(GatewayRequest r, TResource resource) =>
        Refusal(r.Tenant, Of(resource)) ?? WhyNoRpo(r, resource) ?? LimitRetention(r, resource) ?? NameDeadLetterTopic(r, resource);

    private FederatedTopic? TopicOf(GatewayRequest r, TResource resource) => Of(resource) is (ResourceTypes.Topic, var name)
        ? r.Connection.Image?.Topics.GetValueOrDefault(r.Tenant.Names.TopicToCluster(name)) : null;

    /// <summary>No cluster can check rpo.max for a topic whose home or mirror is on Apache Kafka.</summary>
    private (ErrorCode Error, string Reason)? WhyNoRpo(GatewayRequest r, TResource resource) =>
        TopicOf(r, resource) is { } topic && KafkaRpo.WhyRefused(r.Connection.Image!, topic, RpoOf(resource)) is { } why
            ? (ErrorCode.InvalidConfig, why) : null;

    /// <summary>Removes the settings that the ledger stores for Apache Kafka, and returns the commands that change them.</summary>
    private List<(TResource Resource, FederationCommand Command)> TakeRpo(GatewayRequest r, TRequest request)
    {
        var commands = new List<(TResource, FederationCommand)>();
        foreach (var resource in Resources(request))
        {
            if (TopicOf(r, resource) is { } topic && topic.Home == r.Tenant.View.Region && topic.IsOnKafka(topic.Home))
            {
                var changes = RpoOf(resource);
                RemoveRpo(resource);
                if (changes.Values.Any(change => change.Value is not null || topic.Configs.ContainsKey(change.Key)))
                {
                    commands.Add((resource, KafkaRpo.CommandOf(topic, changes)));
                }
            }
        }

        return commands;
    }

    /// <summary>Applies the operator's limit for the retention of a topic. Returns the reason if the request exceeds it, else null.</summary>
    private (ErrorCode Error, string Reason)? LimitRetention(GatewayRequest r, TResource resource)
    {
        if (Of(resource) is not (ResourceTypes.Topic, var name) || TopicPolicies.Of(r, name) is not { MaxRetentionMs: { } most } policy)
        {
            return null;
        }

        if (policy.WhyKeptTooLong(r.Tenant.Names.Tenant.Name, name, ValueOf(resource, TopicPolicies.Retention)) is { } why)
        {
            r.Refusal = why;
            return (ErrorCode.PolicyViolation, why);
        }

        Complete(resource, TopicPolicies.Retention, $"{most}");
        return null;
    }

    /// <summary>Gives a group's dead-letter topic the cluster's name. Returns the reason if the client must not choose it, else null.</summary>
    private (ErrorCode Error, string Reason)? NameDeadLetterTopic(GatewayRequest r, TResource resource)
    {
        (ErrorCode, string)? refusal = null;
        if (Of(resource).Type == ResourceTypes.Group)
        {
            Rewrite(resource, DeadLetter.TopicSetting, value =>
            {
                var topic = value.Trim();
                refusal ??= topic.Length == 0 ? null : DeadLetterSettings.Refusal(r, topic);
                return r.Connection.View.Names.TopicToCluster(topic);
            });
        }

        return refusal;
    }

    /// <summary>The reason why the settings of a resource, by the tenant's name, cannot be changed; null when they can.</summary>
    private static (ErrorCode Error, string Reason)? Refusal(Tenant tenant, (sbyte Type, string Name) resource) => resource.Type switch
    {
        ResourceTypes.Topic when tenant.IsSchemaLog(resource.Name) =>
            (ErrorCode.PolicyViolation, $"Topic '{resource.Name}' is the log of the schema registry: clients cannot change its settings."),
        ResourceTypes.Topic when tenant.HomeOfCopy(tenant.Names.TopicToCluster(resource.Name)) is { } home =>
            (ErrorCode.PolicyViolation, $"Topic '{resource.Name}' is the read-only copy of a topic whose home is region {home}: change the settings there, it follows."),
        ResourceTypes.Topic or ResourceTypes.Group => null,
        ResourceTypes.Broker or ResourceTypes.BrokerLogger or ResourceTypes.ClientMetrics =>
            (ErrorCode.ClusterAuthorizationFailed, "Tenants cannot change the cluster's settings."),
        _ => (ErrorCode.InvalidRequest, $"Unsupported resource type: {resource.Type}"),
    };
}

/// <summary>IncrementalAlterConfigs: changes the settings in the request, and no others.</summary>
internal sealed class IncrementalAlterConfigsApi : AlterSettingsApi<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, Changed>
{
    // Kafka's numbers for what happens to a setting.
    private const sbyte Set = 0;
    private const sbyte Delete = 1;

    protected override List<Changed> Resources(IncrementalAlterConfigsRequest request) => request.Resources;

    protected override (sbyte Type, string Name) Of(Changed resource) => (resource.ResourceType, resource.ResourceName);

    protected override IEnumerable<string?> Words(Changed resource) => resource.Configs.SelectMany(static config => new[] { config.Name, config.Value });

    protected override string? ValueOf(Changed resource, string setting) => resource.Configs.Find(config => config.Name == setting && config.ConfigOperation == Set)?.Value;

    protected override void Complete(Changed resource, string setting, string value)
    {
        foreach (var config in resource.Configs.Where(config => config.Name == setting && config.ConfigOperation == Delete))
        {
            (config.ConfigOperation, config.Value) = (Set, value);
        }
    }

    protected override void Rewrite(Changed resource, string setting, Func<string, string> rewrite) =>
        resource.Configs.ForEach(config => config.Value = config.Name == setting && config.ConfigOperation != Delete && config.Value is { } value ? rewrite(value) : config.Value);

    // Neither setting is a list, so other operations give an invalid value.
    protected override SettingChanges RpoOf(Changed resource) => new(resource.Configs
        .Where(static config => RpoRules.IsSetting(config.Name)).DistinctBy(static config => config.Name)
        .ToDictionary(static one => one.Name, one => one.ConfigOperation == Delete ? null : ValueOf(resource, one.Name) ?? ""));

    protected override void RemoveRpo(Changed resource) => resource.Configs.RemoveAll(static config => RpoRules.IsSetting(config.Name));

    protected override bool TakeAccepted(IncrementalAlterConfigsResponse response, string topic) =>
        response.Responses.RemoveAll(one => one is { ErrorCode: 0, ResourceType: ResourceTypes.Topic } && one.ResourceName == topic) > 0;

    protected override void Refuse(IncrementalAlterConfigsResponse response, Changed resource, ErrorCode error, string? reason) => response.Responses.Add(
        new() { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = (short)error, ErrorMessage = reason });
}

/// <summary>AlterConfigs: replaces all settings of a resource by those in the request. Kafka has deprecated it; AKHQ, kafkajs and older librdkafka use it.</summary>
internal sealed class AlterConfigsApi : AlterSettingsApi<AlterConfigsRequest, AlterConfigsResponse, Replaced>
{
    protected override List<Replaced> Resources(AlterConfigsRequest request) => request.Resources;

    protected override (sbyte Type, string Name) Of(Replaced resource) => (resource.ResourceType, resource.ResourceName);

    protected override IEnumerable<string?> Words(Replaced resource) => resource.Configs.SelectMany(static config => new[] { config.Name, config.Value });

    protected override string? ValueOf(Replaced resource, string setting) => resource.Configs.FindLast(config => config.Name == setting)?.Value;

    protected override void Complete(Replaced resource, string setting, string value)
    {
        if (!resource.Configs.Exists(config => config.Name == setting))
        {
            resource.Configs.Add(new() { Name = setting, Value = value });
        }
    }

    protected override void Rewrite(Replaced resource, string setting, Func<string, string> rewrite) =>
        resource.Configs.ForEach(config => config.Value = config.Name == setting && config.Value is { } value ? rewrite(value) : config.Value);

    protected override SettingChanges RpoOf(Replaced resource) =>
        new(KafkaRpo.Names.ToDictionary(static name => name, name => ValueOf(resource, name)));

    protected override void RemoveRpo(Replaced resource) => resource.Configs.RemoveAll(static config => RpoRules.IsSetting(config.Name));

    protected override bool TakeAccepted(AlterConfigsResponse response, string topic) =>
        response.Responses.RemoveAll(one => one is { ErrorCode: 0, ResourceType: ResourceTypes.Topic } && one.ResourceName == topic) > 0;

    protected override void Refuse(AlterConfigsResponse response, Replaced resource, ErrorCode error, string? reason) => response.Responses.Add(
        new() { ResourceType = resource.ResourceType, ResourceName = resource.ResourceName, ErrorCode = (short)error, ErrorMessage = reason });
}
