using System.Text.Json;
using Federation.Bridge.Sessions;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Http;

/// <summary>Batches of the API v3. An invalid entry does not keep the others from being written.</summary>
internal static class V3Batches
{
    private const int InvalidBatch = 42208;
    private const int MaxIdChars = 80;

    public static async Task ServeAsync(HttpCall call)
    {
        var records = await V3Records.OpenAsync(call).ConfigureAwait(false);
        using var body = await RequestBody.ReadAsync(call).ConfigureAwait(false);
        using var document = await call.ParseAsync(body.Bytes, recordDepth: 2).ConfigureAwait(false);
        using var list = new RecordList(call.Session.NewAllowance(), body.Bytes.Length);
        var entries = EntriesOf(document);
        var writer = await records.WriterAsync(highestPartition: 0).ConfigureAwait(false);
        var (notes, reports, hasRefreshed) = (new List<V3Note>(), new List<(V3Note Note, WriteResult Result)>(), false);
        foreach (var (id, entry) in entries)
        {
            (OutgoingRecord Record, V3Note Note) read;
            try
            {
                call.Conversions.Check();
                read = await records.ReadAsync(entry, id).ConfigureAwait(false);
                if (read.Record.Partition >= writer.Partitions && !hasRefreshed)
                {
                    (writer, hasRefreshed) = (await records.WriterAsync(read.Record.Partition.Value).ConfigureAwait(false), true);
                }

                if (read.Record.Partition is { } partition && partition >= writer.Partitions)
                {
                    throw TopicCalls.NoPartition(call.Topic, partition, writer.Partitions);
                }
            }
            catch (ProblemException e) when (!e.Problem.IsRetriable && e.Problem.Kind != ProblemKind.Unauthenticated)
            {
                // A problem that may pass fails the whole request instead. Otherwise a repeated request with a key would have other records.
                reports.Add((new(id), new(-1, -1, -1, e.Problem)));
                list.CountRefused(e.Problem);
                continue;
            }

            list.Add(read.Record);
            notes.Add(read.Note);
        }

        document.Dispose();
        Problem? failure = null;
        if (notes.Count > 0)
        {
            Write.Check(list.Records, call.IdempotencyKey);
            call.WarnAboutKey();
            var write = await writer.BeginAsync(list.Records, call.IdempotencyKey, call.Aborted).ConfigureAwait(false);
            await write.Completion.ConfigureAwait(false);
            reports.AddRange(notes.Zip(write.Results));
            failure = write.Results.Select(static result => result.Problem).FirstOrDefault(static problem => problem is { IsRetriable: true } || problem?.Kind == ProblemKind.KeyReused);
        }

        call.Context.Response.StatusCode = StatusCodes.Status207MultiStatus;
        using (var json = call.Begin(failure))
        {
            json.WriteStartObject();
            foreach (var isStored in (bool[])[true, false])
            {
                json.WriteStartArray(isStored ? "successes"u8 : "failures"u8);
                foreach (var (note, result) in reports.Where(report => report.Result.Problem is null == isStored))
                {
                    records.WriteReport(json, note, result);
                }

                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        await call.EndAsync().ConfigureAwait(false);
    }

    private static IEnumerable<(string Id, JsonElement Entry)> EntriesOf(JsonBody body)
    {
        var list = default(JsonElement);
        foreach (var (name, member) in JsonInput.Members(body.Root, "the body"))
        {
            list = name != "entries" ? throw JsonInput.Unknown(name, "only entries", StatusCodes.Status400BadRequest)
                : list.ValueKind == JsonValueKind.Undefined ? member
                : throw ProblemKind.Invalid.Error("the body has the field entries twice");
        }

        if (list.ValueKind != JsonValueKind.Array || list.GetArrayLength() == 0)
        {
            throw ProblemKind.Invalid.Error("the batch has no entries", InvalidBatch);
        }

        Write.CheckCount(list.GetArrayLength());
        var (entries, ids) = (new List<string>(), new HashSet<string>(StringComparer.Ordinal));
        foreach (var entry in body.Records(list))
        {
            var place = $"entries[{entries.Count}]";
            var id = JsonInput.Text(JsonInput.Members(entry, place).LastOrDefault(static member => member.Name == "id").Value, $"{place}.id");
            if (id is not { Length: > 0 and <= MaxIdChars } || !id.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_') || !ids.Add(id))
            {
                throw ProblemKind.Invalid.Error($"{place} needs an id that no other entry has: 1 to {MaxIdChars} letters, digits, '-' and '_'", InvalidBatch);
            }

            entries.Add(id);
        }

        return entries.Zip(body.Records(list));
    }
}
