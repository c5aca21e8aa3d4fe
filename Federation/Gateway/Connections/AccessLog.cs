using System.Globalization;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Connections;

/// <summary>Logs what the client of one connection changes, and what is refused to it, with the result. Repeated refusals are left out. Thread-safe.</summary>
/// <param name="refusals">The refusals of all clients of the tenant.</param>
/// <param name="client">The tenant, the principal and the address.</param>
internal sealed class AccessLog(ILogger log, Clock clock, RecentRefusals refusals, string client)
{
    private const int MaxResults = 10;
    private const int MaxChars = 1_000;

    /// <summary>What an answer says about each thing that the request changes, by the tenant's names; null if the API changes none of them.</summary>
    public static IEnumerable<(string Name, short Error)>? ResultsOf(IWireMessage? answer) => answer switch
    {
        CreateTopicsResponse created => created.Topics.Select(static topic => (topic.Name, topic.ErrorCode)),
        DeleteTopicsResponse deleted => deleted.Responses.Select(static topic => (topic.Name ?? $"{topic.TopicId}", topic.ErrorCode)),
        CreatePartitionsResponse created => created.Results.Select(static topic => (topic.Name, topic.ErrorCode)),
        AlterPartitionReassignmentsResponse reassigned => reassigned.Responses
            .Select(static topic => (topic.Name, topic.Partitions.Find(static p => p.ErrorCode != 0)?.ErrorCode ?? 0)),
        DeleteRecordsResponse deleted => deleted.Topics.Select(static topic => (topic.Name, topic.Partitions.Find(static p => p.ErrorCode != 0)?.ErrorCode ?? 0)),
        IncrementalAlterConfigsResponse altered => altered.Responses.Select(static resource => (resource.ResourceName, resource.ErrorCode)),
        AlterConfigsResponse altered => altered.Responses.Select(static resource => (resource.ResourceName, resource.ErrorCode)),
        CreateAclsResponse created => created.Results.Select(static acl => ("ACL", acl.ErrorCode)),
        DeleteAclsResponse deleted => deleted.FilterResults.Select(static filter => ($"{filter.MatchingAcls.Count} ACLs", filter.ErrorCode)),
        AlterUserScramCredentialsResponse altered => altered.Results.Select(static user => (user.User, user.ErrorCode)),
        AlterClientQuotasResponse altered => altered.Entries.Select(static entry => (string.Join('/', entry.Entity.Select(static part => part.EntityName ?? "default")), entry.ErrorCode)),
        DeleteGroupsResponse deleted => deleted.Results.Select(static group => (group.GroupId, group.ErrorCode)),
        OffsetDeleteResponse deleted => deleted.Topics.Select(static topic => (topic.Name, topic.Partitions.Find(static p => p.ErrorCode != 0)?.ErrorCode ?? 0)),
        WriteTxnMarkersResponse aborted => aborted.Markers.SelectMany(static marker => marker.Topics)
            .Select(static topic => (topic.Name, topic.Partitions.Find(static p => p.ErrorCode != 0)?.ErrorCode ?? 0)),
        _ => null,
    };

    /// <summary>Whether the client only asks if a change is possible.</summary>
    public static bool IsTrial(IWireMessage request) => request
        is CreateTopicsRequest { ValidateOnly: true }
        or CreatePartitionsRequest { ValidateOnly: true }
        or IncrementalAlterConfigsRequest { ValidateOnly: true }
        or AlterConfigsRequest { ValidateOnly: true }
        or AlterClientQuotasRequest { ValidateOnly: true };

    /// <param name="results">See <see cref="ResultsOf"/>.</param>
    /// <param name="refusal">Why something was refused; null if nothing was.</param>
    public void Write(ApiKey api, IEnumerable<(string Name, short Error)>? results, string? refusal)
    {
        var all = results?.ToList() ?? [];
        if (!all.Exists(static result => result.Error == 0) && !refusals.IsNew(client, api))
        {
            return;
        }

        var text = string.Join(", ", all.Take(MaxResults).Select(static result => result.Error == 0 ? result.Name : $"{result.Name} {(ErrorCode)result.Error}"))
            + (all.Count > MaxResults ? ", …" : "");
        var at = clock.Provider.GetUtcNow().ToString("u", CultureInfo.InvariantCulture);
        log.LogInformation("{Line}", OneLine($"{at} {client}: {api} {text}{(refusal is null ? "" : $"{(text.Length > 0 ? ". " : "")}Refused: {refusal}")}"));
    }

    /// <summary>Clients choose many of these texts. They must not look like further lines of the log.</summary>
    public static string OneLine(string text) => string.Concat(text.Take(MaxChars).Select(static c => char.IsControl(c) ? '?' : c));
}
