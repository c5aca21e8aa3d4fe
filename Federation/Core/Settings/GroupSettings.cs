using Federation.Core.ApacheKafka;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Settings;

/// <summary>The procedures that read and change the settings of groups on a cluster of either kind. Pure.</summary>
internal static class GroupSettings
{
    private const sbyte OwnSetting = 8;
    private const sbyte Set = 0;
    private const sbyte Delete = 1;

    /// <summary>Reads the own settings of all groups. Groups have none on brokers that cannot list them.</summary>
    public static IEnumerable<RegionCall> Read(List<GroupSetting> result)
    {
        var versions = new KafkaCall<ApiVersionsRequest, ApiVersionsResponse>(null, new(), 0) { Limit = SettingsReader.AnswerLimit };
        yield return versions;
        if (!versions.Answer.ApiKeys.Exists(static api => api is { ApiKey: (short)ApiKey.ListConfigResources, MaxVersion: >= 1 }))
        {
            yield break;
        }

        var request = new ListConfigResourcesRequest { ResourceTypes = [ResourceTypes.Group] };
        var list = new KafkaCall<ListConfigResourcesRequest, ListConfigResourcesResponse>(null, request, 1);
        yield return list;
        if (list.Answer.ErrorCode != 0)
        {
            yield return new Fail($"the settings of groups are not listed: {(ErrorCode)list.Answer.ErrorCode}");
        }

        var names = list.Answer.ConfigResources.Select(static group => group.ResourceName);
        yield return All.One(SettingsReader.Describe(ResourceTypes.Group, names, group => result.AddRange(group.Configs
            .Where(static one => one is { ConfigSource: OwnSetting, Value: not null })
            .Select(one => new GroupSetting(group.ResourceName, one.Name, one.Value)))));
    }

    /// <summary>Changes settings together, because one can be illegal without another. A null value deletes a setting.</summary>
    /// <param name="refused">Gets the cluster's reason if it refuses them.</param>
    public static IEnumerable<RegionCall> Alter(
        string group, IEnumerable<(string Name, string? Value)> changes, bool validateOnly, Action<string> refused)
    {
        var request = new IncrementalAlterConfigsRequest { ValidateOnly = validateOnly };
        request.Resources.Add(new() { ResourceType = ResourceTypes.Group, ResourceName = group });
        foreach (var (name, value) in changes)
        {
            request.Resources[0].Configs.Add(new() { Name = name, Value = value, ConfigOperation = value is null ? Delete : Set });
        }

        var alter = new KafkaCall<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(null, request, 1);
        yield return alter;
        var error = (ErrorCode)alter.Answer.Responses[0].ErrorCode;
        if (error is ErrorCode.InvalidConfig or ErrorCode.InvalidRequest or ErrorCode.PolicyViolation)
        {
            refused(alter.Answer.Responses[0].ErrorMessage ?? $"{error}");
        }
        else if (error != ErrorCode.None)
        {
            yield return new Fail($"the settings of group {group} cannot be changed: {error}");
        }
    }
}
