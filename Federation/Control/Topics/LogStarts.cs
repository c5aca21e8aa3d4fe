using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Control.Topics;

/// <summary>Sends DeleteRecords to the leaders of a topic's partitions.</summary>
internal static class LogStarts
{
    private const short DeleteRecordsVersion = 2;
    private const int TimeoutMs = 8_000;

    /// <summary>Throws only before it has deleted anything.</summary>
    public static async Task<NewStart[]> RaiseAsync(ClusterClient calls, AdminCall.DeleteRecords delete, CancellationToken cancel)
    {
        var settings = await EffectiveSettings.OfTopicAsync(calls, delete.Topic, cancel).ConfigureAwait(false);
        if (Array.Find(settings, static one => one.Name == "cleanup.policy")?.Value == "compact")
        {
            throw RefusedException.Conflict(
                $"topic {QualifiedName.Parse(delete.Topic).Name} is only compacted, so its records cannot be deleted by offset. "
                + "Write tombstones, or first set cleanup.policy=compact,delete, with which retention.ms applies too");
        }

        var leaders = (await calls.LayoutAsync([delete.Topic], cancel).ConfigureAwait(false)).Leaders;
        var starts = new List<NewStart>();
        foreach (var led in delete.ValidateOnly ? [] : delete.Starts.Keys.GroupBy(at => leaders.GetValueOrDefault((delete.Topic, at))))
        {
            starts.AddRange(await SendAsync(calls, led.Key, delete, [.. led], cancel).ConfigureAwait(false));
        }

        return [.. starts];
    }

    private static async Task<List<NewStart>> SendAsync(
        ClusterClient calls, DnsEndPoint? leader, AdminCall.DeleteRecords delete, List<int> partitions, CancellationToken cancel)
    {
        var request = new DeleteRecordsRequest { TimeoutMs = TimeoutMs, Topics = [new() { Name = delete.Topic }] };
        partitions.ForEach(at => request.Topics[0].Partitions.Add(new() { PartitionIndex = at, Offset = delete.Starts[at] }));
        try
        {
            using var reply = await calls.CallAsync<DeleteRecordsRequest, DeleteRecordsResponse>(
                leader ?? throw new IOException("no leader"), request, DeleteRecordsVersion, cancel).ConfigureAwait(false);
            return
            [
                .. reply.Message.Topics.SelectMany(static topic => topic.Partitions).Select(static one =>
                    new NewStart(one.PartitionIndex, one.LowWatermark, one.ErrorCode == 0 ? null : $"{(ErrorCode)one.ErrorCode}")),
            ];
        }
        catch (Exception e) when (BrokerFailure.Is(e) && !cancel.IsCancellationRequested)
        {
            return partitions.ConvertAll(static at => new NewStart(at, -1, "its leader does not answer"));
        }
    }
}
