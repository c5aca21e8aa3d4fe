using System.Net;
using Federation.Control.Groups;
using Federation.Core.Tenancy;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>Reads all settings of a topic or a broker, with their sources. Secrets do not leave the region.</summary>
internal static class EffectiveSettings
{
    private const short DescribeConfigsVersion = 4;

    /// <summary>A broker's plug-ins may not declare their secrets.</summary>
    private static readonly string[] SecretWords = ["password", "secret", "jaas", "credential", "access.key", "keystore.key"];

    public static Task<SettingResource[]> OfTopicAsync(ClusterClient calls, string topic, CancellationToken cancel) =>
        ReadAsync(calls, calls.Current, ResourceTypes.Topic, topic, cancel);

    /// <summary>Only a broker itself knows its settings.</summary>
    public static async Task<SettingResource[]> OfBrokerAsync(ClusterClient calls, int id, CancellationToken cancel)
    {
        var brokers = (await ClusterInspector.BrokersAsync(calls, cancel).ConfigureAwait(false)).Brokers;
        var broker = brokers.Find(one => one.BrokerId == id) ?? throw RefusedException.NotFound(
            $"the cluster has no broker {id}, only {string.Join(", ", brokers.Select(static one => one.BrokerId).Order())}");
        return await ReadAsync(calls, new(broker.Host, broker.Port), ResourceTypes.Broker, $"{id}", cancel).ConfigureAwait(false);
    }

    /// <param name="source">Kafka's number for it.</param>
    public static SettingResource Describe(string name, string? value, int source, bool isSensitive)
    {
        var isSecret = isSensitive || SecretWords.Any(word => name.Contains(word, StringComparison.OrdinalIgnoreCase))
            || (Uri.TryCreate(value, UriKind.Absolute, out var address) && address.UserInfo.Length + address.Query.Length > 0);
        var word = source switch { 1 => "topic", 2 => "broker", 3 => "cluster", 4 => "file", 5 => "default", _ => "unknown" };
        return new(name, isSecret ? null : value, word, isSecret);
    }

    private static async Task<SettingResource[]> ReadAsync(
        ClusterClient calls, DnsEndPoint broker, sbyte type, string name, CancellationToken cancel)
    {
        DescribeConfigsRequest ask = new() { Resources = [new() { ResourceType = type, ResourceName = name, ConfigurationKeys = null }] };
        using var reply = await calls
            .CallAsync<DescribeConfigsRequest, DescribeConfigsResponse>(broker, ask, DescribeConfigsVersion, cancel).ConfigureAwait(false);
        var result = reply.Message.Results[0];
        if (result.ErrorCode != 0)
        {
            throw RefusedException.Unavailable($"the cluster does not describe the settings: {(ErrorCode)result.ErrorCode}");
        }

        return [.. result.Configs.Select(static one => Describe(one.Name, one.Value, one.ConfigSource, one.IsSensitive))];
    }
}
